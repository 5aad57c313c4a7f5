/**
 * Go reads the time from the vDSO, past the C library, through a pointer that its runtime sets at the start. A few instructions that add an
 * offset are written over the section headers of the process's own copy of the vDSO, which nothing reads, and the pointer is turned to them.
 * Each write that the program could see changes a single byte, so the program need not be stopped.
 *
 * Only Go is changed in this way. Its waits are relative, while a C program's absolute deadlines would be off by the offset.
 */
import { closeSync, openSync, readlinkSync, readSync, writeSync } from 'node:fs';
import { type Ms, messageOf, orUndefined } from '../../core/index.ts';
import { readQuietly } from './procfs.ts';

const GO_MARK = Buffer.from('\xff Go buildinf:', 'latin1');
const DATA_BYTES_MAX = 256 * 1024 * 1024;
/** The instructions cannot write to their page. So they prove that they ran by this soft RLIMIT_RTTIME, of 30,000 years. */
const PROOF_LIMIT = 10n ** 18n + 1n;
/** Within the patch, after the instructions: the limit, two offsets of seconds and nanoseconds, and the byte that says which one counts. */
const LIMIT_AT = 96;
const OFFSETS_AT = 112;
const CHOICE_AT = 144;
const PATCH_BYTES = 145;

interface Patched {
  readonly memory: number;
  readonly address: number;
  choice: 0 | 16;
}

/** The Go programs of one node. */
export class GoClocks {
  /** Set if the node has a Go program whose clock cannot be changed. */
  failure: string | undefined;
  readonly #patched = new Map<number, Patched>();
  /** The programs in other languages, by pid and file. */
  readonly #others = new Set<string>();
  #offsetMs: Ms = 0;
  #wasRead = false;

  /** Patches the programs that have started since the last call. An exec undoes a patch. */
  follow(pids: readonly number[]): void {
    this.set(this.#offsetMs);
    for (const pid of pids.filter((each) => !this.#patched.has(each))) {
      const program = (): string => `${pid} ${orUndefined(() => readlinkSync(`/proc/${pid}/exe`))}`;
      const before = program();
      if (!this.#others.has(before) && this.#patch(pid) === 'other' && program() === before) this.#others.add(before);
    }
  }

  set(offsetMs: Ms): void {
    this.#offsetMs = offsetMs;
    for (const [pid, patched] of this.#patched) {
      if (orUndefined(() => writeOffset(patched, offsetMs)) === true) continue;
      closeSync(patched.memory);
      this.#patched.delete(pid);
    }
  }

  /** Undefined if the node has had no Go program. */
  wasRead(): boolean | undefined {
    this.#wasRead ||= [...this.#patched.keys()].some((pid) => readQuietly(`/proc/${pid}/limits`)?.includes(`${PROOF_LIMIT}`));
    return this.#wasRead || (this.#patched.size > 0 ? false : undefined);
  }

  close(): void {
    for (const { memory } of this.#patched.values()) closeSync(memory);
    this.#patched.clear();
  }

  /** A process that ends or execs meanwhile, or whose runtime has not set its pointer yet, is left for the next call. */
  #patch(pid: number): 'other' | undefined {
    const memory = orUndefined(() => openSync(`/proc/${pid}/mem`, 'r+'));
    if (memory === undefined) return undefined;
    try {
      const { data, vdso } = regionsOf(pid);
      const bytes = data && vdso && read(memory, data);
      if (data === undefined || vdso === undefined || bytes === undefined) return undefined;
      if (!bytes.includes(GO_MARK)) return 'other';
      if (process.arch !== 'x64') throw new Error('that is possible only on x86-64');
      const places = placesIn(read(memory, vdso) ?? Buffer.alloc(0));
      const from = pointerTo(vdso.start + places.function);
      const to = pointerTo(vdso.start + places.patch);
      const at = bytes.indexOf(from);
      if (at < 0) return undefined;
      const patched: Patched = { memory, address: vdso.start + places.patch, choice: 0 };
      if (!write(memory, patched.address, patchFor(places.function - places.patch)) || !writeOffset(patched, this.#offsetMs))
        return undefined;
      for (let each = at; each >= 0; each = bytes.indexOf(from, each + 8)) write(memory, data.start + each, to);
      this.#patched.set(pid, patched);
    } catch (error) {
      // The memory of a process that has ended has no bytes.
      if (read(memory, regionsOf(pid).vdso) !== undefined)
        this.failure = `its program is in Go, and its vDSO cannot be patched: ${messageOf(error)}`;
    } finally {
      if (!this.#patched.has(pid)) closeSync(memory);
    }
    return undefined;
  }
}

interface Region {
  readonly start: number;
  readonly end: number;
}

/** `data`: the variables of the program, which are its writable part and the zeroed memory that follows it. */
function regionsOf(pid: number): { data: Region | undefined; vdso: Region | undefined } {
  const file = orUndefined(() => readlinkSync(`/proc/${pid}/exe`));
  const all = `${readQuietly(`/proc/${pid}/maps`) ?? ''}`.split('\n').map((line) => {
    const [, start = '', end = '', access, name] = /^(\w+)-(\w+) (\S+) \S+ \S+ \d+ *(.*)$/.exec(line) ?? [];
    return { start: Number.parseInt(start, 16), end: Number.parseInt(end, 16), isWritable: access?.[1] === 'w', name };
  });
  const first = all.findIndex(({ name, isWritable }) => name === file && isWritable);
  let data: Region | undefined = all[first];
  for (const { start, end, isWritable, name } of all.slice(first + 1))
    if (data?.end === start && isWritable && (name === '' || name === file) && end - data.start < DATA_BYTES_MAX)
      data = { start: data.start, end };
  return { data, vdso: all.find(({ name }) => name === '[vdso]') };
}

/** Where `clock_gettime` is in the vDSO, and a place among the section headers whose address ends in the same byte. */
function placesIn(elf: Buffer): { function: number; patch: number } {
  const SHT_DYNSYM = 11;
  const HEADER_BYTES = 64;
  const SYMBOL_BYTES = 24;
  const headersAt = elf.readUInt32LE(0x28);
  const sections = Array.from({ length: elf.readUInt16LE(0x3c) }, (_, i) => elf.subarray(headersAt + i * HEADER_BYTES));
  const symbols = sections.find((section) => section.readUInt32LE(4) === SHT_DYNSYM);
  const namesAt = symbols && sections[symbols.readUInt32LE(40)]?.readUInt32LE(24);
  for (let i = 0; symbols !== undefined && namesAt !== undefined && i < symbols.readUInt32LE(32); i += SYMBOL_BYTES) {
    const symbol = elf.subarray(symbols.readUInt32LE(24) + i);
    if (!elf.toString('latin1', namesAt + symbol.readUInt32LE(0)).startsWith('__vdso_clock_gettime\0')) continue;
    const address = symbol.readUInt32LE(8);
    // The headers that this function reads come first, and stay.
    const last = headersAt + sections.length * HEADER_BYTES - PATCH_BYTES;
    return { function: address, patch: last - ((last - address) & 0xff) };
  }
  throw new Error('it has no clock_gettime');
}

/** `original`: where the vDSO's own function is, from the start of the patch. An instruction with a target ends in the distance to it. */
function patchFor(original: number): Buffer {
  const instructions: readonly (readonly [hex: string, target?: number])[] = [
    ['85ff'], // test edi, edi: CLOCK_REALTIME is 0
    ['0f85', original], // jne
    ['56'], // push rsi
    ['e8', original], // call
    ['5e'], // pop rsi
    ['0fb60d', CHOICE_AT], // movzx ecx, byte
    ['488d15', OFFSETS_AT], // lea rdx
    ['488b040a'], // mov rax, [rdx + rcx]
    ['488b4c0a08'], // mov rcx, [rdx + rcx + 8]
    ['48034e08'], // add rcx, [rsi + 8]
    ['4881f900ca9a3b'], // cmp rcx, 1e9
    ['7c0a'], // jl past the next two
    ['4881e900ca9a3b'], // sub rcx, 1e9
    ['48ffc0'], // inc rax
    ['480106'], // add [rsi], rax
    ['48894e08'], // mov [rsi + 8], rcx
    ['b8a0000000bf0f000000'], // mov eax, SYS_setrlimit; mov edi, RLIMIT_RTTIME
    ['488d35', LIMIT_AT], // lea rsi
    ['0f0531c0c3'], // syscall; xor eax, eax; ret
  ];
  const patch = Buffer.alloc(PATCH_BYTES);
  let at = 0;
  for (const [hex, target] of instructions) {
    at += patch.write(hex, at, 'hex');
    if (target !== undefined) at = patch.writeInt32LE(target - (at + 4), at);
  }
  patch.writeBigUInt64LE(PROOF_LIMIT, LIMIT_AT);
  patch.writeBigInt64LE(-1n, LIMIT_AT + 8);
  return patch;
}

/** False if the process has ended or has become another program. */
function writeOffset(patched: Patched, offsetMs: Ms): boolean {
  const { memory, address } = patched;
  const seconds = Math.floor(offsetMs / 1000);
  const offset = Buffer.concat([pointerTo(seconds), pointerTo(Math.min(999_999_999, Math.round((offsetMs - 1000 * seconds) * 1e6)))]);
  patched.choice = patched.choice === 0 ? 16 : 0;
  return write(memory, address + OFFSETS_AT + patched.choice, offset) && write(memory, address + CHOICE_AT, Buffer.of(patched.choice));
}

function pointerTo(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(BigInt(value));
  return bytes;
}

function read(memory: number, region: Region | undefined): Buffer | undefined {
  if (region === undefined) return undefined;
  const bytes = Buffer.allocUnsafe(region.end - region.start);
  return orUndefined(() => readSync(memory, bytes, 0, bytes.length, region.start)) === bytes.length ? bytes : undefined;
}

function write(memory: number, address: number, bytes: Buffer): boolean {
  return writeSync(memory, bytes, 0, bytes.length, address) === bytes.length;
}
