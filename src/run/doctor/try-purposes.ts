/** Tries whether a fault does what its `purpose` says, and whether scenarios can see that. */
import { setTimeout as delay } from 'node:timers/promises';
import type { FaultReport, FaultStep, JsonObject, Ms, NodeId, Plan, ServiceFault } from '../../core/index.ts';
import type { Nemesis } from '../../nemesis/index.ts';
import type { TriedStep } from './tried-step.ts';

/** The time in which a partitioned follower misses writes. */
const AWAY_MS: Ms = 1000;
const POLL_MS: Ms = 20;

/** For a cluster under load, whose reports reach the nemesis. */
export class PurposeTrial {
  readonly #nemesis: Nemesis;
  readonly #plan: Plan;
  readonly #replicas: readonly NodeId[];
  readonly #follower: NodeId;

  constructor(nemesis: Nemesis, plan: Plan) {
    this.#nemesis = nemesis;
    this.#plan = plan;
    const { replicas } = nemesis;
    this.#replicas = plan.system.nodes.filter((node) => replicas.hasReplica(node));
    const followers = this.#replicas.filter((node) => !nemesis.leaders().includes(node));
    const voters = this.#replicas.flatMap((node) => replicas.votersOf(node) ?? []);
    this.#follower = followers.findLast((node) => voters.includes(node)) ?? followers.at(-1) ?? '';
  }

  async snapshot(kind: string, { target }: ServiceFault): Promise<TriedStep> {
    const { replicas } = this.#nemesis;
    const node = this.#follower;
    const what = `after ${kind}, a follower that was away installs a snapshot`;
    const partition = await this.#begin({ id: `before-${kind}`, kind: 'partition', shape: 'isolate', target: [node] });
    await delay(AWAY_MS);
    const request = await this.#begin({ id: kind, kind, target: target === 'leader' ? target : this.#others() });
    const { state, reason } = await request.end();
    const reset = await this.#begin({ id: `after-${kind}`, kind: 'reset', from: [node], to: this.#others(), bothWays: true });
    await reset.end();
    const countBefore = replicas.snapshotCountOf(node);
    await partition.end();
    if (state !== 'in-force') return { what, works: false, advice: `The fault had no effect: ${reason ?? 'its nodes had ended'}` };
    if (await this.#until(() => replicas.snapshotCountOf(node) > countBefore)) return { what, works: true };
    const advice = `${node} was not seen to install one. The fault must drop the entries that it has missed, and \`installedSnapshots\` of \`readStatus\` or \`snapshotPattern\` must show the snapshot.`;
    return { what, works: false, advice };
  }

  async membership(kind: string): Promise<TriedStep> {
    const { replicas } = this.#nemesis;
    const node = this.#follower;
    const what = `${kind} takes a node out of the voters, and adds it again`;
    const votes = (): boolean => this.#others().some((other) => replicas.votersOf(other)?.includes(node) === true);
    if (!(await this.#until(votes))) {
      const reported = JSON.stringify(replicas.votersOf(this.#others()[0] ?? '')) ?? 'none';
      return {
        what,
        works: false,
        advice: `Let \`readStatus\` return \`voters\`, like ${JSON.stringify(this.#replicas)}. It returns ${reported}.`,
      };
    }

    const change = await this.#begin({ id: kind, kind, target: [node] });
    const wasRemoved = change.report().state === 'in-force' && (await this.#until(() => !votes()));
    const { state, reason } = await change.end();
    const [missing] = this.#nemesis.missingVoters();
    if (state !== 'in-force') return { what, works: false, advice: `\`begin\` did not remove ${node}: ${reason}` };
    if (missing !== undefined) return { what, works: false, advice: `\`end\` did not add ${node} again: ${missing.reason}` };
    if (wasRemoved) return { what, works: true };
    return { what, works: false, advice: `\`begin\` was answered, but the other nodes still reported ${node} among their \`voters\`.` };
  }

  #others(): NodeId[] {
    return this.#replicas.filter((node) => node !== this.#follower);
  }

  /** Resolves when the fault is active, or has failed. Each request of a fault has a bound of its own. */
  async #begin(spec: JsonObject): Promise<BegunFault> {
    const step = this.#nemesis.add({ ...spec, when: { atMs: 0 } } as FaultStep, () => {});
    while (step.state !== 'active' && step.state !== 'done') await delay(POLL_MS, undefined, { ref: false });
    return {
      report: () => step.report(),
      async end() {
        step.end();
        while (step.state !== 'done') await delay(POLL_MS, undefined, { ref: false });
        return step.report();
      },
    };
  }

  async #until(condition: () => boolean): Promise<boolean> {
    const endMs = performance.now() + this.#plan.phases.convergenceMs;
    while (!condition() && performance.now() < endMs) await delay(POLL_MS);
    return condition();
  }
}

interface BegunFault {
  report(): FaultReport;
  end(): Promise<FaultReport>;
}
