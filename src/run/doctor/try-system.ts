import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import type { AttachedCluster } from '../../cluster/attached/index.ts';
import {
  canSetClocks,
  chooseDiskMethod,
  createLocalCluster,
  type LocalCluster,
  localCapabilities,
  type RealCluster,
  readServiceCredentials,
  readVersion,
  realCapabilities,
  type ServiceCredentials,
} from '../../cluster/local/index.ts';
import { allProxied, namespaceMachines } from '../../cluster/namespaces/index.ts';
import {
  type Attachment,
  type AttemptResult,
  attachRefused,
  defined,
  errorCode,
  type FaultlineError,
  messageOf,
  nodesWithJobs,
  type ResolvedSystem,
  runsPrograms,
  type ServiceClient,
  worldNamed,
} from '../../core/index.ts';
import type { ShapeOf } from '../../secrets/index.ts';
import { mapServices, mistakeIn } from '../../system/resolve.ts';
import { attach } from '../attached-run.ts';
import { ClientProgram } from '../client-program/client-program.ts';
import { RunSystem } from '../phases/run-system.ts';
import type { Expansion } from '../plan/expand.ts';
import { secretsOf } from '../record/declarations.ts';
import { NodeReports } from './node-reports.ts';
import { Stopped, Trial } from './trial.ts';
import type { TriedStep } from './tried-step.ts';
import { changeClock, tryAttached, tryWithoutFaults } from './try-cluster.ts';
import { tryFaults } from './try-faults.ts';
import { comeBack } from './try-kill.ts';

/** The trial's disks are chosen for these faults. */
const TRIED_DISK_FAULTS = ['power-cut', 'slow-disk'];

/** What a cluster needs, whether it is started or attached. */
interface CommonSettings {
  readonly runId: string;
  readonly runFolder: string;
  readonly isTemporary: boolean;
  readonly system: ResolvedSystem;
  readonly credentials: ServiceCredentials;
}

const stepShape: ShapeOf<TriedStep> = { what: 'data', works: 'own', advice: 'data', isFinding: 'own' };

/**
 * Tries a system on real processes, one step after the other: its nodes start, answer a client, reach each other through their links, agree,
 * come back after a kill, and are affected by each fault. `tried` gets each step at once. Returns whether all of them work; after a failure
 * that the others depend on, it stops.
 * `logFolder`: where the nodes' logs are kept afterwards, in place of those of an earlier trial.
 */
export async function trySystem(expansion: Expansion, tried: (step: TriedStep) => void, logFolder?: string): Promise<boolean> {
  const { plan } = expansion;
  const runSystem = new RunSystem(plan, expansion.system, expansion.workload);
  const runFolder = mkdtempSync(join(tmpdir(), 'faultline-doctor-'));
  const state: { cluster?: RealCluster; target?: AttachedCluster; mistake?: FaultlineError | undefined } = {};
  const secrets = secretsOf(plan, expansion.system);
  let works = true;
  let lastAdvice = '';
  const report = (step: TriedStep): void => {
    works &&= step.works;
    // One mistake in a description reaches here in several ways.
    if (!step.works && step.advice !== undefined && step.advice !== lastAdvice && lastAdvice.includes(step.advice)) return;
    if (!step.works) lastAdvice = step.advice ?? '';
    // The temporary folder is gone when somebody reads this.
    const advice = logFolder === undefined ? step.advice : step.advice?.replaceAll(join(runFolder, 'logs'), logFolder);
    tried(secrets.maskValue({ ...step, ...defined({ advice }) }, stepShape));
  };
  const noteMistake = (result: AttemptResult): void => {
    if (!runSystem.isDisturbed && plan.system.from !== undefined) state.mistake ??= mistakeIn(plan.system.from, result);
  };
  const { system, workload } = runSystem;
  const runId = `doctor-${process.pid}-${Date.now()}`;
  const failed = (error: Error): void => report({ what: 'the client program', works: false, advice: error.message });
  const clientProgram = new ClientProgram({ plan, system, runId, runFolder, secrets, failed });
  const guarded = { ...expansion, system, workload, clientProgram };
  const beginTrial = (cluster: RealCluster): Trial => {
    state.cluster = cluster;
    // Errors of the client are reported with the operation that caused them.
    const unguarded = mapServices(system, ({ name }) => {
      const clients = expansion.system.services.find((each) => each.name === name)?.clients;
      return clients === undefined ? {} : { clients: withResultsSeen(clients, noteMistake) };
    });
    return new Trial({ ...guarded, system: unguarded }, cluster, report, secrets);
  };
  const tryRunning = async (attachment: Attachment, common: CommonSettings): Promise<void> => {
    const cluster = await attach(attachment, { ...common, plan, secrets });
    state.target = cluster;
    const trial = beginTrial(cluster);
    const reports = new NodeReports(cluster, system);
    await tryAttached(trial, attachment);
    if (state.mistake !== undefined) return;
    runSystem.isDisturbed = true;
    if (works) await tryFaults(guarded, cluster, reports, false, report);
    const loss = cluster.loss();
    if (loss !== undefined) throw loss;
  };
  const tryStarted = async (common: CommonSettings): Promise<void> => {
    const settings = {
      ...common,
      nodes: nodesWithJobs(plan.system),
      seed: plan.seed,
      readyTimeoutMsOf: plan.phases.readyTimeoutMsOf,
      forStdio: { config: plan.system.config, workload: plan.workload.name },
    };
    const separateClocks = canSetClocks() === true && runsPrograms(system);
    const world = worldNamed(plan.world);
    // Outside of namespaces, FUSE disks need a process with private mounts, so `tryPowerCut` tries those in a run of its own.
    const { separateDisks } = world.privateNamespaces ? realCapabilities(world) : localCapabilities();
    const diskMethod = chooseDiskMethod(world, system, separateDisks?.() === true ? TRIED_DISK_FAULTS : []);
    const version = await readVersion(system, plan.system.config);
    if (version !== undefined) report({ what: `the program is ${version}`, works: true });
    const machines = world.privateNamespaces ? namespaceMachines(allProxied) : undefined;
    const more = { machines, separateClocks, diskMethod, secrets: secrets.forNodes({}) };
    const cluster = await new Promise<LocalCluster>((resolve, reject) =>
      createLocalCluster({ ...settings, ...more, readyTimeoutMs: plan.phases.readyTimeoutMs }, (error, opened) =>
        opened === undefined ? reject(error) : resolve(opened),
      ),
    );
    const trial = beginTrial(cluster);
    const reports = new NodeReports(cluster, system);
    const written = await tryWithoutFaults(trial, cluster);
    if (state.mistake !== undefined) return;
    runSystem.isDisturbed = true;
    await comeBack(trial, written);
    if (separateClocks) await changeClock(trial, written);
    if (works) await tryFaults(guarded, cluster, reports, diskMethod !== 'folder', report);
  };
  try {
    await runSystem.during(async () => {
      const credentials = readServiceCredentials(system, plan.system.config);
      const common = { runId, runFolder, isTemporary: true, system, credentials };
      await (system.attachment === undefined ? tryStarted(common) : tryRunning(system.attachment, common));
    });
  } catch (error) {
    if (!(error instanceof Stopped))
      report({
        what: errorCode(error) === attachRefused ? 'the cluster is attached' : 'the harness',
        works: false,
        advice: messageOf(error) || inspect(error),
      });
  } finally {
    await clientProgram.close();
    const unclosed = await new Promise<Error | undefined>((resolve) =>
      state.cluster === undefined ? resolve(undefined) : state.cluster.close(resolve),
    );
    if (unclosed !== undefined && system.attachment !== undefined)
      report({ what: 'all faults are undone', works: false, advice: unclosed.message });
    for (const advice of state.target?.leftovers() ?? []) report({ what: 'a change may be left in the cluster', works: true, advice });
    try {
      if (logFolder !== undefined) keepLogs(join(runFolder, 'logs'), logFolder);
    } catch (error) {
      tried({ what: 'the logs could not be kept', works: true, advice: messageOf(error) });
    }
    rmSync(runFolder, { recursive: true, force: true });
  }
  const failure = runSystem.failure ?? state.mistake;
  if (failure !== undefined) report({ what: 'the functions of the module', works: false, advice: failure.message });
  return works;
}

function withResultsSeen(clients: ServiceClient, see: (result: AttemptResult) => void): ServiceClient {
  return {
    ...clients,
    client(context) {
      const client = clients.client(context);
      return {
        attempt: (node, operation, identity, done) =>
          client.attempt(node, operation, identity, (result) => {
            see(result);
            done(result);
          }),
        abandon: () => client.abandon(),
        close: () => client.close(),
      };
    },
  };
}

function keepLogs(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  if (existsSync(from)) cpSync(from, to, { recursive: true });
}
