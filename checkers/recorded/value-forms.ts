/**
 * Notices a client that records reads in another form than writes: `"4"`, `[[4]]` or `{"value": 4}` for 4. Every read then looks like
 * garbage, whatever the system did. One read that returns a value as it was written shows that the forms agree. The model
 * `broadcast` is left out: Maelstrom records its answers unchanged, so another form is the node's mistake.
 */
import { canonical, excerpt, type HistoryEvent, ParseError } from 'porcupine-wasm';

export const writes: readonly string[] = ['write', 'w', 'put', 'append', 'add', 'enqueue', 'push'];
export const reads: readonly string[] = ['read', 'r', 'get', 'dequeue', 'pop'];
/** The models whose reads return a list of written values, and those whose reads return one. */
const ofLists = ['set', 'set-full', 'log', 'list-append'];
export const ofValues: readonly string[] = [
  'register',
  'cas-register',
  'kv',
  'multi-register',
  'rw-register',
  'long-fork',
  'queue',
  'stack',
  'priority-queue',
  'total-queue',
  'at-least-once-queue',
];
/** Later writes are not remembered. */
const VALUES_MAX = 100_000;

export class ValueForms {
  /** Whether further events cannot matter. */
  isSettled: boolean;
  private readonly readsLists: boolean;
  /** Written values by their text, which is the same for 4 and "4". */
  private readonly written = new Map<string, unknown>();
  private mismatch: ParseError | undefined;

  constructor(model: string) {
    this.readsLists = ofLists.includes(model);
    this.isSettled = !this.readsLists && !ofValues.includes(model);
  }

  add({ process, type, f, value }: HistoryEvent, line = 1): void {
    if (this.isSettled || typeof process !== 'number') return;
    const steps: unknown[][] = f === 'txn' && Array.isArray(value) ? value.filter(Array.isArray) : [[f, null, value]];
    for (const [name, , item = null] of steps) {
      if (item === null) continue;
      if (type === 'invoke' && writes.includes(String(name))) this.addWrite(item);
      if (type !== 'ok' || !reads.includes(String(name))) continue;
      for (const seen of this.readsLists && Array.isArray(item) ? item : [item]) this.addRead(seen, line);
    }
  }

  /** For an invalid history. Throws ParseError. */
  mustAgree(): void {
    if (!this.isSettled && this.mismatch !== undefined) throw this.mismatch;
  }

  private addWrite(value: unknown): void {
    const text = textOf(value);
    // A history that writes both 4 and "4" means them to differ.
    this.isSettled ||= typeof (this.written.get(text) ?? value) !== typeof value;
    if (this.written.size < VALUES_MAX) this.written.set(text, value);
  }

  private addRead(seen: unknown, line: number): void {
    this.isSettled ||= typeof this.written.get(textOf(seen)) === typeof seen;
    const written = this.isSettled || this.mismatch !== undefined ? undefined : this.writtenIn(seen);
    if (written === undefined) return;
    const found = `no read returns a value as it was written: this one has ${excerpt(seen)}, and a write had ${excerpt(written)}`;
    const remedy = 'record both in the same form, or name a part of the result, like --field output=result.value';
    this.mismatch = new ParseError('unclear-result', `${found}; ${remedy}`, line, 1);
  }

  private writtenIn(seen: unknown): unknown {
    if (typeof seen === 'string')
      return decodings(seen)
        .map((text) => this.written.get(text))
        .find((value) => value !== undefined);
    const parts = typeof seen === 'object' && seen !== null ? Object.values(seen) : [];
    return parts.reduce((found, part) => found ?? this.writtenIn(part), this.written.get(textOf(seen)));
  }
}

/** A shell leaves a newline, Python prints bytes as `b'x'`, and Go writes them in base64. */
function decodings(text: string): string[] {
  const bytes = Buffer.from(text, 'base64');
  const unquoted = text.trim().replace(/^b?(['"])(.*)\1$/s, '$2');
  return bytes.toString('base64') === text ? [text, bytes.toString()] : [text, unquoted];
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : canonical(value);
}
