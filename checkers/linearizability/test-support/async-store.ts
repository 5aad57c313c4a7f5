import { type ClientEvent, DrawSequence, type Json } from '../../../src/core/index.ts';

const nodes = ['n1', 'n2', 'n3'];

export interface AsyncHistory {
  readonly events: readonly ClientEvent[];
  /** Writes that took effect and were lost when another node took over, each as the index of its first event. */
  readonly lost: ReadonlySet<number>;
}

interface Call {
  readonly f: string;
  readonly value: Json;
  readonly node: number;
  readonly invoke: number;
}

interface Shape {
  readonly calls: readonly string[];
  /** How often another node takes over, with the data that it has. */
  readonly failovers: number;
  /** Whether all nodes catch up at the end and are read once more. */
  readonly converges: boolean;
}

/**
 * One key of a store whose leader acknowledges a write before it sends it to the other nodes. These answer reads with the data that they
 * have. Several clients send operations at once, and some operations end without an answer.
 */
export function recordAsyncStore(seed: number, { calls, failovers, converges }: Shape): AsyncHistory {
  const draws = new DrawSequence(seed);
  let drawn = 0;
  const below = (limit: number): number => {
    drawn += 1;
    return Math.floor(draws.unit(drawn) * limit);
  };
  const events: ClientEvent[] = [];
  const lost = new Set<number>();
  const log: { readonly value: Json; readonly call: number }[] = [{ value: null, call: -1 }];
  let leader = 0;
  const applied = [0, 0, 0];
  const emit = (process: number, type: ClientEvent['type'], call: { f: string; value: Json; node: number }): void => {
    const { f, value, node } = call;
    events.push({ index: events.length, time: events.length * 1000, process, type, f, key: 'x', value, node: nodes[node] ?? '' });
  };
  const valueAt = (node: number): Json => log[node === leader ? log.length - 1 : (applied[node] ?? 0)]?.value ?? null;
  const takeEffect = (call: Call): { isOk: boolean; value: Json } => {
    const current = log.at(-1)?.value ?? null;
    const { f, value, invoke } = call;
    if (f === 'get') return { isOk: true, value: valueAt(call.node) };
    if (f === 'cas') {
      const [expected, next] = value as readonly [Json, Json];
      if (expected !== current) return { isOk: false, value };
      log.push({ value: next, call: invoke });
    } else log.push({ value: f === 'append' ? `${current ?? ''}${value}` : f === 'delete' ? null : value, call: invoke });
    return { isOk: true, value };
  };
  const takeOver = (): void => {
    const next = (leader + 1 + below(2)) % 3;
    for (const { call } of log.splice((applied[next] ?? 0) + 1)) lost.add(call);
    leader = next;
    for (const node of applied.keys()) applied[node] = Math.min(applied[node] ?? 0, log.length - 1);
  };
  const open = new Map<number, Call & { done?: { isOk: boolean; value: Json } }>();
  let nextProcess = 4;
  const processes = [0, 1, 2, 3];
  const steps = 160;
  for (let step = 0; step < steps || open.size > 0; step += 1) {
    const client = below(processes.length);
    const process = processes[client] ?? 0;
    const call = open.get(process);
    const behind = below(3);
    if (below(3) === 0) applied[behind] = Math.min(log.length - 1, (applied[behind] ?? 0) + 1 + below(3));
    if (failovers > 0 && step < steps && below(steps / failovers) === 0) takeOver();
    if (call === undefined) {
      if (step >= steps) continue;
      const f = below(2) === 0 ? 'get' : (calls[below(calls.length)] ?? 'put');
      const id = `${f === 'append' ? ' ' : ''}v${step}.`;
      const value = f === 'get' || f === 'delete' ? null : f === 'cas' ? [valueAt(below(3)), id] : id;
      const opened = { f, value, node: f === 'get' ? below(3) : leader, invoke: events.length };
      open.set(process, opened);
      emit(process, 'invoke', opened);
    } else if (call.done === undefined && below(12) > 0) call.done = takeEffect(call);
    else {
      open.delete(process);
      if (call.done === undefined || below(15) === 0) {
        emit(process, 'info', call);
        processes[client] = nextProcess;
        nextProcess += 1;
      } else emit(process, call.done.isOk ? 'ok' : 'fail', { ...call, value: call.done.value });
    }
  }
  if (failovers > 0 && below(2) === 0) takeOver();
  for (const node of converges ? nodes.keys() : []) {
    const read = { f: 'get', value: null, node };
    emit(nextProcess, 'invoke', read);
    emit(nextProcess, 'ok', { ...read, value: log.at(-1)?.value ?? null });
  }
  return { events, lost };
}
