/** Tries whether the nodes start, use their links, agree, and read the clocks that Faultline sets. */

import { isDeepStrictEqual } from 'node:util';
import { clocksOrFailing } from '../../cluster/index.ts';
import type { LocalCluster } from '../../cluster/local/index.ts';
import {
  type Attachment,
  defined,
  type Json,
  type Link,
  type Ms,
  type NodeId,
  nodesForClients,
  serviceOf,
  stdioOf,
  toError,
  toPromise,
  worldNamed,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { startNodes } from '../phases/start-nodes.ts';
import { divergedServices } from '../phases/statuses.ts';
import { Stopped, type Trial } from './trial.ts';
import { tryAppliesOnce } from './try-applies-once.ts';
import { describeFailure } from './try-faults.ts';
import { ACTION_DRAWS_MAX, useActions, useClient, type Written } from './try-operations.ts';

const OTHER_LINKS_MS: Ms = 1000;

export async function tryWithoutFaults(trial: Trial, cluster: LocalCluster): Promise<Written | undefined> {
  // A rule that changes nothing noticeable counts what passes over each link.
  for (const link of trial.pairs) trial.cluster.links.apply(formatLinkName(link), 0, [{ link, rule: { kind: 'delay', latencyMs: 0.001 } }]);
  await start(trial);
  await startClientProgram(trial);
  // As in a run, clients wait for the first leader, and begin even if there is none in time.
  const before = (await awaitAgreement(trial)).found;
  const hasActions = trial.expansion.plan.workload.invariants !== undefined;
  const written = hasActions ? await useActions(trial) : await useClient(trial);
  const afterRepeat = await tryAppliesOnce(trial, written);
  const latest = await useOtherNodes(trial, afterRepeat);
  await findPeers(trial, cluster);
  if (!hasActions) await agree(trial, before);
  return latest;
}

/** The cluster was opened, so the target has consented and its nodes answer. */
export async function tryAttached(trial: Trial, { name, pid, container, reset }: Attachment): Promise<void> {
  const { system } = trial.expansion;
  trial.report({ what: `the target consents: its mark says ${name}`, works: true });
  trial.report({ what: `${trial.nodes.join(', ')} ${trial.nodes.length === 1 ? 'answers' : 'answer'}`, works: true });
  const marked = container === undefined ? 'the process that `pid` names' : 'its container';
  if (pid !== undefined) trial.report({ what: `each address leads to ${marked}`, works: true });
  const failed = await tryStart(trial);
  const what = 'the data of the run is prepared';
  if (failed !== undefined) trial.stop(what, describeFailure(failed));
  if ((reset ?? system.services[0].nodes.prepare) !== undefined) trial.report({ what, works: true });
  await startClientProgram(trial);
  const before = (await awaitAgreement(trial)).found;
  const written = await useClient(trial);
  await tryAppliesOnce(trial, written);
  await agree(trial, before);
}

/** Returns the first error. */
function tryStart(trial: Trial): Promise<Error | undefined> {
  const starting = startNodes(trial.cluster, trial.expansion.plan.system, () => trial.options());
  return toPromise(starting).then(() => undefined, toError);
}

async function start(trial: Trial): Promise<void> {
  const from = performance.now();
  const { system } = trial.expansion;
  // The failure of a bootstrap comes when all nodes of its service are up.
  const failed = await tryStart(trial);
  const hasBootstrap = system.services.length === 1 && system.services[0].nodes.bootstrap !== undefined;
  const areUp = trial.nodes.every((node) => trial.cluster.state(node) === 'up');
  const what = trial.nodes.length === 1 ? 'a node starts, listens and answers' : `${trial.nodes.length} nodes start, listen and answer`;
  if (failed !== undefined && !(hasBootstrap && areUp)) trial.stop(what, describeFailure(failed));
  trial.report({ what: `${what} (${formatDuration(performance.now() - from)})`, works: true });
  if (failed !== undefined) trial.stop('the cluster is bootstrapped', describeFailure(failed));
  if (hasBootstrap) trial.report({ what: 'the cluster is bootstrapped', works: true });
}

/** A client program starts when the first client is opened. */
async function startClientProgram(trial: Trial): Promise<void> {
  const { plan, clientProgram } = trial.expansion;
  if (plan.workload.invariants !== undefined) return;
  const from = performance.now();
  trial.openThread().close();
  if (!clientProgram.isUsed) return;
  let isReady = false;
  clientProgram.whenReady(() => {
    isReady = true;
  });
  // The program fails by itself after `readyTimeout`.
  await trial.until(() => isReady || clientProgram.failure !== undefined, Number.POSITIVE_INFINITY);
  if (!isReady) throw new Stopped('the client program has failed');
  trial.report({ what: `the client program starts (${formatDuration(performance.now() - from)})`, works: true });
}

/** Nodes that only forward requests use their links only when a client asks them. Returns what is left of `written` afterwards. */
async function useOtherNodes(trial: Trial, written: Written | undefined): Promise<Written | undefined> {
  if (trial.pairs.length === 0 || trial.pairs.some((link) => isUsed(trial, link))) return written;
  const { plan } = trial.expansion;
  const thread = trial.openThread(plan.workload.mix);
  for (const [i, node] of nodesForClients(plan.system).slice(1).entries())
    for (const operation of [written?.read, thread.probeWrite(ACTION_DRAWS_MAX + i, written?.read.key)])
      if (operation !== undefined) await trial.perform(thread, operation, node);
  const answer = written && (await trial.perform(thread, written.read));
  thread.close();
  return written && typeof answer === 'object' ? { ...written, value: answer.value } : written;
}

function isUsed(trial: Trial, link: Link): boolean {
  return trial.cluster.links.effect(formatLinkName(link)).seen > 0;
}

/** Whether a partition stops any packet. Only the kernel sees what passes no proxy. */
async function talkOnOtherPorts(trial: Trial): Promise<boolean> {
  if (!worldNamed(trial.expansion.plan.world).privateNamespaces) return false;
  const { links } = trial.cluster;
  links.apply(
    'all links',
    0,
    trial.pairs.map((link) => ({ link, rule: { kind: 'drop' } })),
  );
  const isStopped = await trial.until(() => links.effect('all links').affected > 0);
  links.remove('all links');
  return isStopped;
}

async function findPeers(trial: Trial, cluster: LocalCluster): Promise<void> {
  // Nodes on standard streams have no other way than their links.
  if (trial.pairs.length === 0 || stdioOf(trial.expansion.system) !== undefined) return;
  const hasTraffic = (link: Link): boolean => isUsed(trial, link);
  await trial.until(async () => trial.pairs.some(hasTraffic) || (await cluster.bypasses()).length > 0);
  // In many systems, followers never talk to each other.
  await trial.until(() => trial.pairs.every(hasTraffic), OTHER_LINKS_MS);
  const what = 'the nodes reach each other through their links, so that network faults affect them';
  const [direct] = await cluster.bypasses();
  if (direct !== undefined) {
    const advice = `${direct.from} has dialled ${direct.to} directly. \`launch\` must tell it other addresses: those in \`peers\` if each node has its own list of the others, or those in \`addresses\` if all nodes announce one address each.`;
    return trial.report({ what, works: false, advice });
  }
  const silent = trial.pairs.filter((link) => !hasTraffic(link));
  if (silent.length === trial.pairs.length && (await talkOnOtherPorts(trial))) {
    const advice = 'They use only UDP, or ports that `ports` does not declare. So partitions affect them, and no other network faults.';
    return trial.report({ what, works: true, advice });
  }
  if (silent.length === trial.pairs.length) {
    const advice = trial.dialsOnlyPeers
      ? 'Nothing passes between the nodes. If they should replicate, `launch` must give them the addresses in `peers` or in `addresses`.'
      : 'Nothing passes between the services. Give each the address of what it needs, like `{db.url}`, in its `env` or `command`.';
    return trial.report({ what, works: false, advice });
  }
  const unused = silent.map(formatLinkName).join(', ');
  trial.report({
    what,
    works: true,
    ...(silent.length === 0
      ? {}
      : {
          advice: `Nothing has passed yet from ${unused}.${trial.dialsOnlyPeers ? ' This is normal if only a leader talks to the others.' : ''}`,
        }),
  });
}

/** What each node answers to `status`, or why a node does not. */
async function askStatuses(trial: Trial): Promise<ReadonlyMap<NodeId, Json> | string> {
  const answers = new Map<NodeId, Json>();
  for (const node of trial.nodes) {
    const failure = await trial.call((done) =>
      trial.cluster.ask(node, serviceOf(trial.expansion.system, node).probes.status, (error, answer = null) => {
        if (error === undefined) answers.set(node, answer);
        done(error);
      }),
    );
    if (failure !== undefined) return failure.message;
  }
  return answers;
}

async function awaitAgreement(trial: Trial): Promise<{ readonly works: boolean; readonly found: ReadonlyMap<NodeId, Json> | string }> {
  let found: ReadonlyMap<NodeId, Json> | string = '';
  const works = await trial.until(async () => {
    found = await askStatuses(trial);
    return typeof found !== 'string' && divergedServices(trial.expansion.system, found).length === 0;
  });
  return { works, found };
}

/** `before`: the statuses before the first change. */
async function agree(trial: Trial, before: ReadonlyMap<NodeId, Json> | string): Promise<void> {
  const { works, found } = await awaitAgreement(trial);
  const shown = (statuses: typeof before): string => (typeof statuses === 'string' ? statuses : trial.show(Object.fromEntries(statuses)));
  const differ = `\`converged\` says that these differ: ${shown(found)}`;
  const constant = `\`status\` is the same as before the first change, ${shown(found)}, so it does not show whether they have the same data. Runs find that only in the answers to clients.`;
  const advice = works ? (isDeepStrictEqual(found, before) ? constant : undefined) : typeof found === 'string' ? found : differ;
  trial.report({ what: 'all nodes have the same data', works, ...defined({ advice }) });
}

/** Clock faults are rarely needed, so it is no failure if they do not affect the nodes. */
export async function changeClock(trial: Trial, written: Written | undefined): Promise<void> {
  const [node = ''] = trial.nodes;
  let isDecided = false;
  const changing = trial
    .call((done) => clocksOrFailing(trial.cluster).skew(node, { offsetMs: 0, driftPpm: 0 }, done))
    .finally(() => {
      isDecided = true;
    });
  // An idle server may never read its clock. In a run it has load.
  const thread = trial.openThread(trial.expansion.plan.workload.mix);
  let attempt = 0;
  await trial.until(async () => {
    const operation = isDecided ? undefined : (written?.read ?? thread.probeWrite(attempt++, undefined));
    if (operation !== undefined) await trial.perform(thread, operation, node);
    return isDecided;
  });
  thread.close();
  const failed = await changing;
  const what = failed === undefined ? 'clock faults affect the nodes' : 'clock faults are left out';
  trial.report({ what, works: true, ...(failed === undefined ? {} : { advice: failed.message }) });
}

function formatLinkName({ from, to }: Link): string {
  return `${from} to ${to}`;
}
