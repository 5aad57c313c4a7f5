/** The effect of a fault in words. Its fields are the proofs that `src/nemesis` records; zero and empty values prove nothing. */
import { brokenLinksOf, isJsonObject, type Json, type JsonObject, momentOfInjection, takenForGood } from '../../core/index.ts';
import { formatCount, formatMs, plural, readable, readableJson } from '../words/index.ts';
import { list } from './story.ts';

/** `killed n1; n1 started again`. Safe to display. */
export function describeEffect(effect: Json | undefined, epochName: string): string {
  if (!isJsonObject(effect)) return '';
  const moment = momentOfInjection(effect);
  const clauses = [
    ...(moment === undefined ? [] : [`began ${moment}`]),
    ...onLinks(effect),
    ...onProcesses(effect),
    ...onDisks(effect),
    ...ofOwnFault(effect),
    ...ofPairs(effect),
    ...aftermath(effect),
    ...onLeader(effect, epochName),
  ];
  return readable(clauses.join('; '));
}

function onLinks(effect: JsonObject): string[] {
  const { seen, affected, connectionsRefused, connectionsReset, messagesLost, heldClients } = effect;
  const broken = brokenLinksOf(effect);
  const repliesLost = broken.reduce((sum, link) => sum + link.repliesLost, 0);
  const requestsOpen = broken.reduce((sum, link) => sum + link.requestsOpen, 0);
  return [
    ...counted(affected, (count) => `affected ${formatCount(count)} of ${plural(Number(seen ?? count), 'message')}`),
    ...counted(connectionsRefused, (count) => `refused ${plural(count, 'connection')}`),
    ...counted(connectionsReset, (count) => `broke ${plural(count, 'connection')}`),
    ...counted(repliesLost, (count) => `${plural(count, 'reply was', 'replies were')} lost`),
    ...counted(requestsOpen - repliesLost, (count) => `${plural(count, 'request')} had no reply yet`),
    ...counted(messagesLost, (count) => `${plural(count, 'held message was', 'held messages were')} lost`),
    ...counted(heldClients, (count) => `${plural(count, 'client')} waited`),
  ];
}

function onProcesses({ exited, stopped, restarted, settings, unchanged, skewed, offsetMs, driftPpm }: JsonObject): string[] {
  const withSettings = settings === undefined ? '' : ` with ${readableJson(settings)}`;
  return [
    ...ofNodes(exited, (nodes) => `killed ${nodes}`),
    ...ofNodes(stopped, (nodes) => `paused ${nodes}`),
    ...ofNodes(restarted, (nodes) => `restarted ${nodes} gracefully${withSettings}`),
    ...ofNodes(unchanged, (nodes) => `${nodes} still ran the same program`),
    ...ofNodes(skewed, (nodes) => `changed the clock of ${nodes}`),
    ...counted(offsetMs, (ms) => `it jumped ${formatMs(Math.abs(ms))} ${ms > 0 ? 'ahead' : 'back'}`),
    ...counted(driftPpm, (ppm) => `it ran ${formatCount(Math.abs(ppm))} ppm ${ppm > 0 ? 'faster' : 'slower'}`),
  ];
}

function onDisks({ loss, damaged, delayed, failed, skipped, heldOperation }: JsonObject): string[] {
  const damages = Array.isArray(damaged) ? damaged.filter(isJsonObject) : [];
  return [
    ...entriesOrEmpty(loss).flatMap(([node, lost]) => (isJsonObject(lost) ? describeLoss(node, lost) : [])),
    ...damages.map(({ node, file, offset }) => `damaged ${file} on ${node} at offset ${offset}`),
    ...(typeof heldOperation === 'string' ? [`held ${heldOperation}`] : []),
    ...counted(delayed, (count) => `delayed ${plural(count, 'disk call')}`),
    ...counted(failed, (count) => `${plural(count, 'disk call')} failed`),
    ...counted(skipped, (count) => `skipped ${plural(count, 'disk call')}`),
  ];
}

function describeLoss(node: string, { lostBytes, torn }: JsonObject): string {
  if (typeof lostBytes !== 'number' || lostBytes === 0) return `${node} lost power`;
  return `${node} lost power and ${plural(lostBytes, 'byte')}${torn === true ? ', with a torn write' : ''}`;
}

/** A fault that the system defines has only its actions and answers. */
function ofOwnFault({ actions, answer = null, answers, doneAtMs, isProven, isUnproven }: JsonObject): string[] {
  return [
    ...(isProven === true ? ['its proof showed the effect'] : []),
    ...(isUnproven === true ? ['ran, effect not checked'] : []),
    ...(Array.isArray(actions) && actions.length > 0 ? [actions.join(', then ')] : []),
    ...(answer === null ? [] : [`returned ${readableJson(answer)}`]),
    ...entriesOrEmpty(answers).map(
      ([node, value]) => `done for ${node}${value === null ? '' : `, with the answer ${readableJson(value)}`}`,
    ),
    ...entriesOrEmpty(doneAtMs).map(([node, timesMs]) => `done ${plural([timesMs].flat().length, 'time')} for ${node}`),
  ];
}

function ofPairs({ requests, unanswered }: JsonObject): string[] {
  const { overlapped, done, failed } = isJsonObject(requests) ? requests : ({} as JsonObject);
  return [
    ...counted(overlapped, (count) => `${plural(count, 'pair')} of requests overlapped`),
    ...counted(done, (count) => `${plural(count, 'request')} succeeded`),
    ...counted(failed, (count) => `${formatCount(count)} did not`),
    ...(unanswered === undefined ? [] : ['a healthy cluster left one unanswered']),
  ];
}

function aftermath(effect: JsonObject): string[] {
  const taken = takenForGood(effect);
  const booted = effect['restarted'] === undefined ? entriesOrEmpty(effect['boots']).map(([node]) => node) : [];
  const back = booted.filter((node) => !taken.some((each) => each.node === node));
  return [...ofNodes(back, (nodes) => `${nodes} started again`), ...taken.map(({ node, why }) => `${node} stayed down: ${why}`)];
}

function onLeader(effect: JsonObject, epochName: string): string[] {
  const before = effect[`${epochName}Before`];
  const after = effect[`${epochName}After`];
  if (typeof before !== 'number' || typeof after !== 'number') return [];
  if (after > before) return [`the leader's ${epochName} rose from ${before} to ${after}`];
  // The loss of a node outlasts its step, at whose end the epoch was read.
  return takenForGood(effect).length > 0 ? [] : [`no leader of a higher ${epochName} was seen meanwhile`];
}

function counted(value: Json | undefined, describe: (count: number) => string): string[] {
  return typeof value === 'number' && value !== 0 ? [describe(value)] : [];
}

function ofNodes(value: Json | undefined, describe: (nodes: string) => string): string[] {
  return Array.isArray(value) && value.length > 0 ? [describe(list(value.map(String)))] : [];
}

function entriesOrEmpty(value: Json | undefined): [string, Json][] {
  return isJsonObject(value) ? Object.entries(value) : [];
}
