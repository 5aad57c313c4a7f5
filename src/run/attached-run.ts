/** What a run or `doctor` does differently on a cluster that already runs: how it opens the cluster, and what its pass does not cover. */
import { type AttachedCluster, openAttachedCluster } from '../cluster/attached/index.ts';
import { callBack, type ServiceCredentials } from '../cluster/local/index.ts';
import {
  type Attachment,
  attachmentCommands,
  type ClusterAfterRun,
  capitalize,
  defined,
  type Goal,
  goal,
  type HostLacks,
  linkRuleOf,
  type NodeId,
  type Plan,
  possibleFaults,
  type ResolvedSystem,
} from '../core/index.ts';
import { findSecrets, isSecretName, type MaskedLineListener, type Secrets } from '../secrets/index.ts';
import { cleanUpAfterRun } from './clean-up.ts';
import { blindCheckersOf } from './plan/attached-system.ts';

const hostFaults = ['partition', 'pause', 'kill'] as const;

interface AttachSettings {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly runId: string;
  readonly runFolder: string;
  readonly isTemporary?: boolean;
  readonly credentials: ServiceCredentials;
  readonly secrets: Secrets;
  readonly masked?: MaskedLineListener;
}

export async function attach(
  attachment: Attachment,
  { plan, secrets, masked, credentials, ...settings }: AttachSettings,
): Promise<AttachedCluster> {
  learnSecrets(attachment, secrets);
  const cluster = await openAttachedCluster({
    ...settings,
    attachment,
    seed: plan.seed,
    readyTimeoutMs: plan.phases.readyTimeoutMs,
    credentials: credentials.get(settings.system.services[0].name) ?? {},
    faults: builtInFaultsOf(plan),
    openLogFilter: (node) => secrets.openLogFilter(node, masked),
  });
  const { cleanUp } = settings.system.services[0].nodes;
  let leftover: string | undefined;
  const cleanUpModule = async (): Promise<void> => {
    if (cleanUp !== undefined) leftover = await cleanUpAfterRun(cleanUp, viewAfterRun(cluster, attachment, plan));
  };
  return {
    ...cluster,
    leftovers: () => [...cluster.leftovers(), ...(leftover === undefined ? [] : [leftover])],
    // The module needs nodes that serve, so the other faults end first.
    close: (done) => cluster.close((error) => callBack(cleanUpModule(), () => done(error))),
  };
}

function viewAfterRun(cluster: AttachedCluster, attachment: Attachment, plan: Plan): Omit<ClusterAfterRun, 'signal'> {
  const { nodes, runState: state = {}, hosts = {}, keyPrefix } = cluster;
  const ports = (node: NodeId) => {
    const client = attachment.nodes[node]?.port ?? 0;
    return { client, peer: client, status: attachment.statusPort ?? client };
  };
  return { nodes, config: plan.system.config, state, hosts, ports, ...defined({ keyPrefix }) };
}

/** No command is stored, but its output is. That may repeat a credential of the command itself, or of the environment. */
function learnSecrets(attachment: Attachment, secrets: Secrets): void {
  const commands = attachmentCommands(attachment);
  for (const secret of commands.flatMap(findSecrets)) if (!secret.startsWith('$')) secrets.hide(secret);
  for (const [name, value = ''] of Object.entries(process.env)) {
    if (isSecretName(name)) secrets.learn({ [name]: value });
    else if (commands.some((command) => command.includes(name))) for (const secret of findSecrets(value)) secrets.hide(secret);
  }
}

function builtInFaultsOf(plan: Plan): (keyof HostLacks)[] {
  const steps = possibleFaults(plan);
  const has = {
    partition: steps.some((step) => linkRuleOf(step)?.kind === 'drop') || (plan.core?.cuts?.length ?? 0) > 0,
    pause: steps.some(({ kind }) => kind === 'pause'),
    kill: steps.some(({ kind }) => kind === 'kill'),
  };
  return hostFaults.filter((kind) => has[kind]);
}

/** Whether the check `crashes` has anything to look at. */
export function seesCrashes({ attachment, services }: ResolvedSystem, cluster: AttachedCluster): boolean {
  const hasPatterns = (services[0].observation.logPatterns?.length ?? 0) > 0;
  return attachment?.pid !== undefined || (hasPatterns && cluster.hasWholeLogs());
}

/** Open goals that no run on this cluster can meet, so that a pass names them. */
export function attachedGoals(plan: Plan, system: ResolvedSystem, { file, pid, survey }: Attachment, cluster?: AttachedCluster): Goal[] {
  const locally = 'Test these in a run without --attach';
  const lacks = { ...survey?.lacks, ...defined({ partition: cluster?.doubtOfPartitions() }) };
  const lacked = [
    ...hostFaults.flatMap((kind) => {
      const why = lacks[kind];
      return why === undefined ? [] : { test: `${kind}s`, place: 'the cluster', lack: why, advice: capitalize(why) };
    }),
    { test: 'faults of disks and clocks', lack: 'an attached cluster has none', advice: locally },
    ...(pid === undefined
      ? [{ test: 'exits of nodes', lack: 'the processes are not known', advice: `Give ${file} \`exec\` and \`pid\`` }]
      : []),
    ...blindCheckersOf(system)
      .filter(({ name }) => !plan.checkers.includes(name))
      .map(({ name }) => ({ test: `the check ${name}`, lack: 'it needs a trace, or statuses and the times of restarts', advice: locally })),
  ];
  return lacked.map((text) => goal({ ...text, what: `the run covers ${text.test}`, required: false }, false));
}
