// The path `../dist/` is valid from src/ and from the compiled files in dist/.
import { columnsBase64 } from '../dist/columns-bytes.js';
import { kernelBase64 } from '../dist/kernel-bytes.js';
import { zonesBase64 } from '../dist/zones-bytes.js';
import type { Partition } from './history.ts';

/** Exports of the search; assembly/index.ts describes each. */
export interface Kernel {
  readonly memory: WebAssembly.Memory;
  begin(
    operations: number,
    events: number,
    softWords: number,
    hardWords: number,
    memoryLimit: number,
    configurationLimit: number,
    narrowTo: number,
    reuse: number,
    refutedAt: number,
  ): number;
  hasPassedOver(): number;
  operationsPointer(): number;
  eventsPointer(): number;
  /** Empties the frontier. To fill it, write each configuration to `candidatePointer` and call `addCandidate`. */
  clearFrontier(): void;
  candidatePointer(): number;
  addCandidate(): number;
  /** Opens an operation whose bits are in the frontier already. */
  reopen(operation: number): void;
  frontierPointer(): number;
  frontierCount(): number;
  run(): number;
  lastEvent(): number;
  configurationCount(): number;
  bytesUsed(): number;
  showClosure(): void;
  closurePointer(): number;
  closureCount(): number;
  isClosureComplete(): number;
  stepsPointer(): number;
}

/** Functions that the search calls. */
interface Host {
  transition(state: number, action: number): number;
  spent(): boolean;
}

export interface HostedKernel {
  readonly kernel: Kernel;
  host: Host;
}

/** An instance with more memory than this is freed rather than kept for the next check. */
const keptBytes = 1 << 24;

let idle: HostedKernel | undefined;

/** Runs `use` with an instance that nothing else uses. If a model throws, only this instance is lost. */
export function withKernel<T>(use: (hosted: HostedKernel) => T): T {
  const hosted = idle ?? instantiate();
  idle = undefined;
  const result = use(hosted);
  if (hosted.kernel.memory.buffer.byteLength <= keptBytes) idle = hosted;
  hosted.host = noHost;
  return result;
}

const noHost: Host = { transition: () => -2, spent: () => true };

function instantiate(): HostedKernel {
  const hosted: { kernel?: Kernel; host: Host } = { host: noHost };
  const instance = new WebAssembly.Instance(loaded('search'), {
    host: {
      transition: (state: number, action: number) => hosted.host.transition(state >>> 0, action >>> 0),
      spent: () => (hosted.host.spent() ? 1 : 0),
    },
  });
  return Object.assign(hosted, { kernel: instance.exports as unknown as Kernel });
}

/** The search is used before it is loaded. Only outside Node: call `await load()` once before the first check. */
export class NotLoadedError extends Error {
  override readonly name: string = 'NotLoadedError';
  readonly code = 'not-loaded';

  constructor() {
    super('porcupine-wasm: the search is not loaded yet; call `await load()` before the first check');
  }
}

/** `search`, and two checks without a search: `zones` for operations, `columns` for columns. */
type ModuleName = 'search' | 'zones' | 'columns';

const sources = { search: kernelBase64, zones: zonesBase64, columns: columnsBase64 } as const;
const compiled = new Map<ModuleName, WebAssembly.Module>();

/**
 * Compiles all WebAssembly modules. Browsers compile large modules only in the background, so `load` must be awaited there before the first
 * check. In Node it is optional: a module is compiled when it is first needed.
 */
export async function load(): Promise<void> {
  await Promise.all([loadModule('search'), loadModule('zones'), loadModule('columns')]);
}

/** The compiled module; throws NotLoadedError if this platform cannot compile it synchronously. */
export function loaded(name: ModuleName): WebAssembly.Module {
  const known = compiled.get(name);
  if (known !== undefined) return known;
  if (!compilesAtOnce()) throw new NotLoadedError();
  const module = new WebAssembly.Module(bytes(name));
  compiled.set(name, module);
  return module;
}

async function loadModule(name: ModuleName): Promise<void> {
  if (!compiled.has(name)) compiled.set(name, await WebAssembly.compile(bytes(name)));
}

/** Whether this is Node or a compatible runtime. */
function compilesAtOnce(): boolean {
  const { process } = globalThis as { readonly process?: { readonly versions?: { readonly node?: unknown } } };
  return process?.versions?.node !== undefined;
}

function bytes(name: ModuleName): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(sources[name]), (character) => character.charCodeAt(0));
}

/** The effect of an operation in every state, according to the model. */
export type Effect = 'replaces' | 'always';

/** The bits of each open operation. Bits are reused after an operation returns, so their number depends only on the concurrency. */
export interface Layout {
  /** For each candidate, the flags that the search expects: which bits it has and what they mean. */
  readonly flags: readonly number[];
  /** Bits are numbered consecutively: first those of the soft words, then those of the hard words. */
  readonly duties: readonly number[];
  readonly used: readonly number[];
  /** Numbers of 64-bit words; at least one of each kind. */
  readonly softWords: number;
  readonly hardWords: number;
}

export const observes = 1;
export const unknown = 2;
export const optional = 4;
export const replaces = 8;

/** `effects[i]` is the effect of candidate i in every state; `carried` are the candidates that are open before the first event. */
export function layOut(
  { candidates, events }: Partition,
  effects: readonly (Effect | undefined)[],
  carried: readonly number[] = [],
): Layout {
  const flags = encodeCandidateFlags(candidates, effects);
  const duties: number[] = new Array(candidates.length).fill(0);
  const used: number[] = new Array(candidates.length).fill(0);
  const soft = new Slots();
  const hard = new Slots();
  const turn = (candidate: number, isReturn: boolean): void => {
    const flag = flags[candidate] ?? 0;
    const usedSlots = (flag & (unknown | optional)) !== 0 ? soft : hard;
    if ((flag & (observes | optional)) !== 0) soft.turn(duties, candidate, isReturn);
    if ((flag & observes) === 0) usedSlots.turn(used, candidate, isReturn);
  };
  for (const candidate of carried) turn(candidate, false);
  for (const { candidate, isReturn } of events) turn(candidate, isReturn);
  const hardFrom = soft.words * 64;
  used.forEach((slot, i) => {
    if (((flags[i] ?? 0) & (observes | unknown | optional)) === 0) used[i] = slot + hardFrom;
  });
  return { flags, duties, used, softWords: soft.words, hardWords: hard.words };
}

/** The effect `always` is useful only if some operation may replace the state afterwards. */
function encodeCandidateFlags(candidates: Partition['candidates'], effects: readonly (Effect | undefined)[]): number[] {
  const replaced = effects.includes('replaces');
  return candidates.map((candidate, i) => {
    if (candidate.observes) return observes;
    const flag = effects[i] === 'replaces' ? replaces : 0;
    if (candidate.unknown) return flag | unknown;
    return effects[i] !== undefined && replaced ? flag | optional : flag;
  });
}

class Slots {
  private readonly free: number[] = [];
  private count = 0;

  /** Assigns a slot to the candidate at its call and frees it at its return. */
  turn(slots: number[], candidate: number, isReturn: boolean): void {
    if (isReturn) this.free.push(slots[candidate] ?? 0);
    else slots[candidate] = this.free.pop() ?? this.count++;
  }

  get words(): number {
    return Math.max(1, Math.ceil(this.count / 64));
  }
}
