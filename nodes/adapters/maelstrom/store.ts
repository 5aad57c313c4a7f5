/** The files that users of Maelstrom look for in the folder of a run: `results.edn`, `history.edn` and `node-logs`. */
import { appendFileSync, constants, copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type CheckerResult,
  type ClientEvent,
  decodeInteger,
  defined,
  edn,
  ednKeyword,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Json,
  type JsonObject,
  type RecordedTest,
} from '../../../src/core/index.ts';

const LINES_PER_WRITE = 1000;

/** The checkers that every workload has. The remaining one is Maelstrom's `:workload`. */
const commonCheckers = ['statistics', 'performance', 'net', 'replies', 'availability'];

/** Jepsen writes these with a decimal point. */
const fractions = ['ok-fraction', 'msgs-per-op'];

export function writeStoreFiles(run: RecordedTest): void {
  const { dir, plan } = run;
  writeFileSync(join(dir, 'results.edn'), `${formatMap(resultsOf(run), 0)}\n`);
  writeHistory(run);
  mkdirSync(join(dir, 'node-logs'), { recursive: true });
  for (const node of plan.system.nodes) {
    const log = join(dir, 'logs', `${node}.log`);
    const copy = join(dir, 'node-logs', `${node}.log`);
    if (existsSync(log)) copyFileSync(log, copy, constants.COPYFILE_FICLONE);
    else writeFileSync(copy, '');
  }
}

/** Like JSON, but a map has keywords or numbers as keys, and a symbol stands for the keyword of its description. */
type Results = { readonly [key: string]: Json | symbol | Results | ReadonlyMap<number, Json> };

const unknown = Symbol('unknown');

function resultsOf(run: RecordedTest): Results {
  const { results, outcome } = run.verdict;
  const { net, replies, availability, crashes, liveness, vacuity } = results;
  const own = run.plan.checkers.find((name) => !commonCheckers.includes(name)) ?? '';
  return {
    stats: { 'valid?': validity(replies), ...countCompletions(run.history()) },
    availability: { 'valid?': validity(availability), ...defined({ 'ok-fraction': availability?.figures?.['okFraction'] }) },
    net: { ...netOf(net), 'valid?': validity(net) },
    workload: { ...explained(results[own]), ...jepsenWorkloadResults(results[own]) },
    crashes: explained(crashes),
    liveness: explained(liveness),
    vacuity: explained(vacuity),
    'valid?': outcome === 'pass' || (outcome === 'violation' ? false : unknown),
  };
}

function validity(result: CheckerResult | undefined): boolean | symbol {
  return result === undefined || result.verdict === 'unknown' ? unknown : result.verdict === 'valid';
}

function explained(result: CheckerResult | undefined): Results {
  const errors = result?.findings.map(({ message }) => message) ?? [];
  return { 'valid?': validity(result), ...defined({ reason: result?.reason }), ...(errors.length === 0 ? {} : { errors }) };
}

function countCompletions(history: Iterable<HistoryEvent>): Results {
  const none = () => ({ count: 0, 'ok-count': 0, 'fail-count': 0, 'info-count': 0 });
  const all = none();
  const byName = new Map<string, ReturnType<typeof none>>();
  for (const event of history) {
    if (!isClientEvent(event) || event.type === 'invoke') continue;
    for (const counts of [all, getOrInsert(byName, event.f, none)]) {
      counts.count += 1;
      counts[`${event.type}-count`] += 1;
    }
  }
  return { ...all, 'by-f': Object.fromEntries(byName) };
}

function netOf(net: CheckerResult | undefined): Results {
  const { counts = {}, figures = {} } = net ?? {};
  const part = (who: string, perOperation?: number): Results =>
    defined({
      'send-count': counts[`${who}Sent`],
      'recv-count': counts[`${who}Received`],
      'msg-count': counts[`${who}Messages`],
      'msgs-per-op': perOperation,
    }) as Results;
  return { all: part('all', figures['messagesPerOp']), clients: part('clients'), servers: part('servers', figures['serverMessagesPerOp']) };
}

/** The checkers of sets, counters, ids and logs name their data as Jepsen does, but in camel case. */
function jepsenWorkloadResults(result: CheckerResult | undefined): Results {
  const { summary: _summary, keys: _keys, keysOmitted: _keysOmitted, ...data }: JsonObject = isJsonObject(result?.data) ? result.data : {};
  const byQuantile = (latencies: JsonObject) =>
    new Map(
      Object.entries(latencies)
        .map(([quantile, ms]) => [Number(quantile), ms] as const)
        .sort(([a], [b]) => a - b),
    );
  return Object.fromEntries(
    Object.entries(data).map(([name, value]) => [
      name.replace(/[A-Z]/g, (capital) => `-${capital.toLowerCase()}`),
      name.endsWith('Latencies') && isJsonObject(value) ? byQuantile(value) : value,
    ]),
  );
}

/** One key on each line, as Jepsen prints results, so that `grep` finds a value. `column` is that of the opening brace. */
function formatMap(results: Results, column: number): string {
  const lines = Object.entries(results).map(([name, value]) => {
    const key = ednKeyword(name);
    if (typeof value === 'symbol') return `${key} :${value.description}`;
    if (fractions.includes(name) && Number.isInteger(value)) return `${key} ${String(value)}.0`;
    if (value instanceof Map) return `${key} {${[...value].map(([number, item]) => `${number} ${exactEdn(item)}`).join(', ')}}`;
    return `${key} ${isJsonObject(value) ? formatMap(value, column + key.length + 2) : exactEdn(value as Json)}`;
  });
  return `{${lines.join(`,\n${' '.repeat(column + 1)}`)}}`;
}

function exactEdn(value: Json): string {
  return edn(value, (text) => decodeInteger(text)?.toString());
}

function writeHistory({ dir, plan, history }: RecordedTest): void {
  const file = join(dir, 'history.edn');
  writeFileSync(file, '');
  const lines: string[] = [];
  let isFinal = false;
  for (const event of history()) {
    const { index, time, type, process, f, value } = event;
    const start = `:index ${index}, :time ${time}, :type :${type}, :process ${process === 'nemesis' ? ':nemesis' : process}, :f ${ednKeyword(f)}`;
    if (isClientEvent(event)) lines.push(`{${start}, ${clientFields(event, plan.workload.name)}${isFinal ? ', :final? true' : ''}}\n`);
    else {
      if (f === 'phase') isFinal = isJsonObject(value) && value['name'] === 'final-reads';
      lines.push(`{${start}, :value ${exactEdn(value)}}\n`);
    }
    if (lines.length === LINES_PER_WRITE) appendFileSync(file, lines.splice(0).join(''));
  }
  appendFileSync(file, lines.join(''));
}

function clientFields(event: ClientEvent, workload: string): string {
  const { node, error, seen } = event;
  return [
    `:value ${clientValue(event, workload)}`,
    ...(node === undefined ? [] : [`:node ${edn(node)}`]),
    ...(error === undefined ? [] : [`:error ${ednKeyword(error)}`]),
    ...(seen === undefined ? [] : [`:seen ${exactEdn(seen)}`]),
  ].join(', ');
}

/** Jepsen writes a register's key before its value, and the first item of a step as a keyword. */
function clientValue({ f, key, value }: ClientEvent, workload: string): string {
  if (workload === 'lin-kv') return `[${key} ${exactEdn(value)}]`;
  if (!['txn', 'send', 'poll'].includes(f) || !Array.isArray(value)) return exactEdn(value);
  return `[${value.map(([name, ...rest]) => `[${[ednKeyword(name), ...rest.map(exactEdn)].join(' ')}]`).join(' ')}]`;
}
