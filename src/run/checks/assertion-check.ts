/**
 * Collects the assertions that nodes write in their traces and logs. An `always` with a false condition is a violation. A `sometimes` never
 * changes the outcome of a run: campaigns count the runs in which its condition was true. The idea and the two names are Antithesis's,
 * whose SDKs' records count too.
 */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import {
  brief,
  type CheckerResult,
  defined,
  type Finding,
  isAssertionName,
  messageOf,
  type NodeId,
  orUndefined,
  type TraceItem,
} from '../../core/index.ts';
import { runFiles } from '../../store/index.ts';
import { shown } from '../../system/resolve.ts';

/** More names than this in one run mean that a name contains a value. */
const NAMES_MAX = 1000;
const DETAILS_CHARS_MAX = 500;
/** Only the beginning of a longer log line is read. */
const LINE_CHARS_MAX = 64 * 1024;
const CHUNK_BYTES = 256 * 1024;

/** `FAULTLINE_ALWAYS name: false details`, after whatever a logger puts in front. */
const marker = /FAULTLINE_(ALWAYS|SOMETIMES)[:\s]+/;
const SDK_KEY = 'antithesis_assert';
const NAME_CHARS_MAX = 190;
const afterMarker = /^(.+?):\s*(true|false|(?<=\s)[01])(?!\w|\.\d)(.*)/is;

interface Assertion {
  readonly kind: 'always' | 'sometimes';
  readonly node: NodeId;
  readonly name: string;
  readonly condition: boolean;
  readonly details: string;
  /** Where it was written, for people. */
  readonly place: string;
  readonly trace?: NonNullable<Finding['trace']>;
}

export class AssertionCheck {
  readonly #found: (finding: Finding) => void;
  readonly #sometimes: Map<string, boolean>;
  readonly #always = new Set<string>();
  /** The first failure of each name on each node. */
  readonly #findings = new Map<string, Finding>();
  #failedCount = 0;
  /** What is wrong with the first assertion that could not be read. */
  #problem: string | undefined;

  /** `declared`: the system's `sometimes`. */
  constructor(declared: readonly string[], found: (finding: Finding) => void) {
    this.#sometimes = new Map(declared.map((name) => [name, false]));
    this.#found = found;
  }

  trace(item: TraceItem): void {
    if (item.kind !== 'event') return;
    const kind = item.event.event;
    if (kind !== 'always' && kind !== 'sometimes') return;
    const { node, boot, seq, at, name, condition, details = '' } = item.event;
    const place = `event ${seq} of boot ${boot} in the trace of ${node}`;
    if (!isAssertionName(name)) this.#problem ??= `${place}: expected a name of 1 to 200 characters, got ${shown(name)}`;
    else if (typeof condition !== 'boolean') this.#problem ??= `${place}: expected true or false for condition, got ${shown(condition)}`;
    else {
      const text = typeof details === 'string' ? details : JSON.stringify(details);
      this.#add({ kind, node, name, condition, details: text, place, trace: [{ node, boot, seq, at }] });
    }
  }

  /** Reads the logs in a run's folder, after the nodes have ended. */
  logs(dir: string, nodes: readonly NodeId[]): void {
    for (const node of nodes) {
      const file = join(runFiles.logs, `${node}.log`);
      let number = 0;
      try {
        for (const { line, isLast } of existsSync(join(dir, file)) ? streamLogLines(join(dir, file)) : []) {
          number += 1;
          // A kill may tear a line, which then ends with the heading of the next start.
          const mayBeTorn = isLast || (line.endsWith(' ---') && line.includes(`--- ${node}, `));
          if (marker.test(line) || line.includes(SDK_KEY)) this.logLine(node, line, `line ${number} of ${file}`, mayBeTorn);
        }
      } catch (error) {
        this.#problem ??= `${file} cannot be read: ${messageOf(error)}`;
      }
    }
  }

  /** A line without an assertion is ignored. `place` says where the line is: `line 7 of logs/n1.log`. */
  logLine(node: NodeId, line: string, place: string, mayBeTorn = false): void {
    const marked = marker.exec(line);
    if (/^\s*(?:\[?\s*\{|"antithesis_assert")/.test(line) && /"antithesis_assert"\s*:/.test(line)) {
      const parts = line.trim().split('\r');
      for (const [i, part] of parts.entries()) this.#sdkRecord(node, part, place, mayBeTorn && i === parts.length - 1);
      return;
    }
    if (marked === null) return;
    const text = line.slice(marked.index + marked[0].length);
    const [, name, word = '', details = ''] = afterMarker.exec(text) ?? [];
    if (!isAssertionName(name)) {
      if (mayBeTorn) return;
      this.#problem ??= `${place}: expected "NAME: true" or "NAME: false" after FAULTLINE_${marked[1]}, got ${shown(text)}`;
      return;
    }
    const kind = marked[1] === 'ALWAYS' ? 'always' : 'sometimes';
    this.#add({ kind, node, name, condition: /^(?:true|1)$/i.test(word), details: details.trim(), place });
  }

  /** Undefined if no node wrote an `always`, and every assertion could be read. */
  result(): CheckerResult | undefined {
    const findings = [...this.#findings.values()];
    const counts = { always: this.#always.size, failed: this.#failedCount };
    if (findings.length > 0)
      return {
        verdict: 'invalid',
        reason: 'a node found one of its own assertions false',
        findings,
        counts,
        ...defined({ undecided: this.#problem }),
      };
    if (this.#problem !== undefined) return { verdict: 'unknown', reason: this.#problem, findings, counts };
    return this.#always.size === 0 ? undefined : { verdict: 'valid', findings, counts };
  }

  /** For each known `sometimes`, whether a node reached it. Undefined if none is known. */
  sometimes(): Record<string, boolean> | undefined {
    if (this.#sometimes.size === 0) return undefined;
    return Object.fromEntries([...this.#sometimes].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /**
   * A record without `hit` only declares the assertion. `reachable` is a `sometimes`, and `unreachable` an `always` that is false when it is
   * hit. An `always` that must be hit is also a `sometimes`, so that a campaign shows whether it ever ran.
   */
  #sdkRecord(node: NodeId, line: string, place: string, mayBeTorn: boolean): void {
    // The heading of the next file follows a last line without an end.
    const whole = Object(orUndefined(() => JSON.parse(line.replace(/--- \S+, assertions in \S+ ---$/, ''))));
    const isOther = Object.keys(whole).length > 0;
    if (whole[SDK_KEY] === undefined && !Array.isArray(whole) && (mayBeTorn || isOther)) return;
    const { id, message, assert_type: type, must_hit: mustHit, hit, condition, details } = Object(whole[SDK_KEY]);
    const name = brief(String(message || id || ''), NAME_CHARS_MAX);
    const isComplete = typeof hit === 'boolean' && typeof (type === 'reachability' ? mustHit : hit && condition) === 'boolean';
    if (!isAssertionName(name) || !isComplete || !['always', 'sometimes', 'reachability'].includes(type)) {
      this.#problem ??= `${place}: expected a JSON record with message, assert_type, must_hit, hit and condition, got ${shown(line)}`;
      return;
    }
    const common = { node, name, place, details: details === undefined || details === null ? '' : JSON.stringify(details) };
    if (type === 'sometimes') this.#add({ ...common, kind: 'sometimes', condition: hit && condition });
    else if (mustHit === true)
      this.#add({ ...common, kind: 'sometimes', name: type === 'always' ? `${name} (reached)` : name, condition: hit });
    if (hit && (type === 'always' || (type === 'reachability' && !mustHit)))
      this.#add({ ...common, kind: 'always', condition: type === 'always' && condition });
  }

  #add(assertion: Assertion): void {
    const { kind, name, condition, place } = assertion;
    const names = kind === 'always' ? this.#always : this.#sometimes;
    if (kind === 'always' && !condition) this.#failed(assertion);
    if (!names.has(name) && names.size >= NAMES_MAX)
      this.#problem ??= `${place}: expected at most ${NAMES_MAX} names of ${kind} assertions, got more; put values after the condition or in details, not in the name`;
    else if (kind === 'always') this.#always.add(name);
    else this.#sometimes.set(name, condition || this.#sometimes.get(name) === true);
  }

  #failed({ node, name, details, place, trace }: Assertion): void {
    this.#failedCount += 1;
    const key = `${node} ${name}`;
    if (this.#findings.has(key) || this.#findings.size >= NAMES_MAX) return;
    const values = details === '' ? '' : `: ${brief(details, DETAILS_CHARS_MAX)}`;
    const finding: Finding = {
      rule: 'assertion-failed',
      invariant: name,
      title: `the assertion "${name}" failed on ${node}`,
      message: `${node} asserts that "${name}" always holds, and found it false (${place})${values}`,
      node,
      about: { title: 'an assertion of a node failed', why: "The node's own code says that this state must never occur." },
      ...(trace === undefined ? {} : { trace }),
    };
    this.#findings.set(key, finding);
    this.#found(finding);
  }
}

/** The lines of a log. Only the beginning of a very long one is kept. */
export function* streamLogLines(path: string): Generator<{ readonly line: string; readonly isLast: boolean }> {
  const fd = openSync(path, 'r');
  const chunk = new Uint8Array(CHUNK_BYTES);
  const decoder = new TextDecoder();
  let rest = '';
  try {
    for (let count = readSync(fd, chunk); count > 0; count = readSync(fd, chunk)) {
      const lines = (rest + decoder.decode(chunk.subarray(0, count), { stream: true })).split('\n');
      rest = (lines.pop() ?? '').slice(0, LINE_CHARS_MAX);
      for (const line of lines) yield { line, isLast: false };
    }
    yield { line: rest, isLast: true };
  } finally {
    closeSync(fd);
  }
}
