import { badInput, type ClientEvent, edn, ednKeyword, type HistoryEvent, isClientEvent } from '../../core/index.ts';
import type { ExportSource } from './export-source.ts';

/**
 * The history in the format of Jepsen's `history.edn`: one map per line, `{:index 4, :time 81, :process 0, :type :invoke, :f :get, :value
 * ["k1" nil]}`.
 * Jepsen has no keys: a test over many objects (`jepsen.independent`) writes `[key value]` as the value, and so does this export. Strings
 * stay strings, maps have string keys, errors are keywords, the nemesis is `:nemesis` and all its events are `:info`. `:node` and `:seen`
 * are Faultline's own fields, which Jepsen preserves. Knossos reads the file as it is with a model of the workload. For
 * `jepsen.independent` first turn the values into tuples, as with any history read from a file: `(update op :value #(apply
 * independent/tuple %))`. `faultline check FILE.edn --model NAME` gives the same verdict as the run itself.
 *
 * The format cannot carry observations of nodes, attempts, late replies and the plan. The steps of a transaction are named by
 * strings, where Elle expects keywords. Operations without a key are refused if their values look like pairs of key and value.
 */
export function* writeJepsenEdn({ name, plan, history }: ExportSource): Generator<string> {
  yield `; ${plain(name)}: workload ${plain(plan.workload.name)}, seed ${plan.seed}\n`;
  let keyed: boolean | undefined;
  for (const event of history()) {
    if (isClientEvent(event)) {
      keyed ??= event.key !== undefined;
      requireUnambiguous(event, keyed, name);
    }
    yield `${formatEdnEvent(event)}\n`;
  }
}

/** A reader decides from the first value whether all values are pairs of key and value, so a history that would mislead it is refused. */
function requireUnambiguous({ index, key, value }: ClientEvent, keyed: boolean, name: string): void {
  if ((key !== undefined) !== keyed)
    throw badInput(
      'export-mixed-keys',
      `jepsen-edn: expected every operation of ${name} to have a key or none, got both (event ${index}).`,
    );
  // Two lists are the steps of a transaction: no reader takes a list for a key.
  if (!keyed && Array.isArray(value) && value.length === 2 && !value.every(Array.isArray))
    throw badInput(
      'export-pairs',
      `jepsen-edn: the operations of ${name} have no key and values of two items (event ${index}), which Jepsen takes for a key and a value.`,
    );
}

function formatEdnEvent(event: HistoryEvent): string {
  const { index, time, process, type, f, value } = event;
  const fields = [
    `:index ${index}`,
    `:time ${time}`,
    `:process ${process === 'nemesis' ? ':nemesis' : process}`,
    `:type :${type}`,
    `:f ${ednKeyword(f)}`,
    `:value ${isClientEvent(event) && event.key !== undefined ? `[${edn(event.key)} ${edn(value)}]` : edn(value)}`,
  ];
  if (isClientEvent(event)) {
    if (event.node !== undefined) fields.push(`:node ${edn(event.node)}`);
    if (event.error !== undefined) fields.push(`:error ${ednKeyword(event.error)}`);
    if (event.seen !== undefined) fields.push(`:seen ${edn(event.seen)}`);
  }
  return `{${fields.join(', ')}}`;
}

/** Text for a comment of one line. */
function plain(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, '?');
}
