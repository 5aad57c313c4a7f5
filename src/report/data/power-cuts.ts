/** What a power cut removed, in sentences. Only the FUSE disk records files and names. */
import { brief, isJsonObject, type Json, type JsonObject, type NodeId } from '../../core/index.ts';
import { formatCount, plural } from '../words/index.ts';
import type { Removed } from './report-data.ts';

const NAME_CHARS_MAX = 200;
/** A story names this many files or names in a sentence. */
const BRIEFLY_MAX = 3;

/** The effect of a fault without its lists, and these in sentences. Empty for an effect that has no such lists. */
export function splitRemoved(effect: Json | undefined): { effect?: Json; removed?: Removed } {
  const all = describeRemoved(effect, Number.POSITIVE_INFINITY);
  if (all.length === 0 || !isJsonObject(effect)) return {};
  const { loss: _, ...rest } = effect;
  return { effect: rest, removed: { all, briefly: describeRemoved(effect, BRIEFLY_MAX) } };
}

/** The brief sentences about one node. */
export function describeRemovedFrom(node: NodeId, effect: Json | undefined): string[] {
  return describeRemoved({ loss: { [node]: lossesInEffect(effect)[node] ?? null } }, BRIEFLY_MAX);
}

/** One sentence for the bytes of each node, and one for its names. Each lists at most `listedMax` items. */
function describeRemoved(effect: Json | undefined, listedMax: number): string[] {
  return Object.entries(lossesInEffect(effect)).flatMap(([node, loss]) => {
    if (!isJsonObject(loss)) return [];
    const files = arrayOrEmpty(loss['files']).filter(isJsonObject).map(describeFile);
    const undone = arrayOrEmpty(loss['undone']).map((change) => brief(String(change), 2 * NAME_CHARS_MAX));
    return [
      ...(files.length === 0 ? [] : [`${node} lost ${list(files, loss['filesOmitted'], listedMax)}.`]),
      ...(undone.length === 0 ? [] : [`Undone on ${node}: ${list(undone, loss['undoneOmitted'], listedMax)}.`]),
    ];
  });
}

function lossesInEffect(effect: Json | undefined): JsonObject {
  return isJsonObject(effect) && isJsonObject(effect['loss']) ? effect['loss'] : {};
}

function describeFile({ file, lostBytes, offset, torn, isBack, isReordered, hasZeros }: JsonObject): string {
  const name = `${isBack === true ? 'the earlier ' : ''}${brief(String(file), NAME_CHARS_MAX)}`;
  if (lostBytes === 0) return `a change of the length of ${name}`;
  const at = `offset ${formatCount(Number(offset))}`;
  const where = isReordered === true ? `the page at ${at}, although a later write survived` : `${torn === true ? 'torn at' : 'from'} ${at}`;
  return `${plural(Number(lostBytes), 'byte')} of ${name} (${where}${hasZeros === true ? '; zeros in their place' : ''})`;
}

function list(items: readonly string[], omitted: Json | undefined, listedMax: number): string {
  const more = Math.max(0, items.length - listedMax) + Number(omitted ?? 0);
  return [...items.slice(0, listedMax), ...(more === 0 ? [] : [`and ${formatCount(more)} more`])].join(', ');
}

function arrayOrEmpty(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? value : [];
}
