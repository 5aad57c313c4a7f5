/** A fault whose own code sees and controls the whole cluster, like a failover. Only real processes can have it, so it may use promises. */
import { type Cluster, refusedNow } from '../cluster/index.ts';
import {
  type ClusterControl,
  type ControlledCluster,
  type Done,
  FaultlineError,
  forAll,
  type Json,
  type LinkRule,
  type Links,
  type Ms,
  type NodeId,
  type RunningCluster,
  type ServiceFault,
} from '../core/index.ts';
import type { ActiveFault, Proof } from './active-fault.ts';
import type { Membership } from './membership.ts';
import type { NodeKeeper } from './node-keeper.ts';
import type { NodeEffects } from './targets.ts';

export interface ClusterFaultContext {
  readonly cluster: Pick<Cluster, 'control' | 'disks'>;
  readonly nodes: readonly NodeId[];
  readonly links: Links;
  readonly keeper: NodeKeeper;
  readonly config: RunningCluster['config'];
  readonly membership: Membership;
  leader(): NodeId | undefined;
  /** Deletes the data of a node that is down, and notes that in the history. */
  rebuild(node: NodeId, done: Done): void;
  failed(error: Error): void;
}

export interface ClusterFaultStep {
  readonly id: string;
  readonly kind: string;
  /** The position of the step in the schedule. */
  readonly order: number;
  readonly targets: readonly NodeId[];
  readonly timeoutMs?: Ms | undefined;
  readonly changesMembers?: true;
}

export function isControl(request: ServiceFault['begin'] | undefined): request is ClusterControl {
  return typeof request === 'object' && 'control' in request;
}

/**
 * The name under which such a fault holds a node down or paused. Only the fault itself releases the hold: if the heal phase restarted an old
 * primary in the middle of a failover, there would be two.
 */
export function holdOf(step: string, node: NodeId): string {
  return `${step}/${node}`;
}

export function createClusterFault(
  step: ClusterFaultStep,
  begin: ClusterControl,
  end: ClusterControl | undefined,
  context: ClusterFaultContext,
): ActiveFault {
  const { actions, call, undo, fail } = createController(step, context);
  let proof: Proof = { state: 'missing', effect: {}, reason: 'it has not ended' };

  return {
    begin(done) {
      call(begin, (error, answer = null) => {
        const effect = { answer, actions };
        if (error === undefined) proof = { state: 'in-force', effect };
        else proof = { state: isRefusal(error) ? 'idle' : 'missing', effect, reason: error.message };
        if (error === undefined || isRefusal(error)) return done();
        const giveUp = (): void => {
          fail(error);
          done();
        };
        // The function may have changed something that outlasts the run, and that only `end` undoes.
        if (end === undefined) giveUp();
        else call(end, giveUp);
      });
    },
    end(done) {
      if (end === undefined || proof.state !== 'in-force') return undo(done);
      call(end, (error) => {
        if (error !== undefined) fail(error);
        undo(done);
      });
    },
    proof: () => proof,
  };
}

/** Calls the functions of one fault. */
interface Controller {
  /** What the fault has done, in order: `kill n1`. */
  readonly actions: string[];
  call(request: ClusterControl, done: (error: Error | undefined, answer?: Json) => void): void;
  /** Ends the partitions and holds that the functions have left. */
  undo(done: () => void): void;
  /** Breaks the run. */
  fail(cause: Error): void;
}

export function createController(
  { id, kind, order, targets, timeoutMs, changesMembers }: ClusterFaultStep,
  { cluster, nodes, links, keeper, config, membership, leader, rebuild, failed }: ClusterFaultContext,
): Controller {
  const name = `fault ${id} (${kind})`;
  const actions: string[] = [];
  /** The id of the rules that isolate each node. A link table accepts an id only once. */
  const isolations = new Map<NodeId, string>();

  return { actions, call, undo, fail: (cause) => failed(halfDone(cause)) };

  function call(request: ClusterControl, done: (error: Error | undefined, answer?: Json) => void): void {
    if (cluster.control === undefined) throw new TypeError(`Expected real processes for ${name}.`);
    cluster.control({ name, config, timeoutMs, act: (running) => request.control(controlled(running)) }, done);
  }

  async function requireRemoval(node: NodeId): Promise<void> {
    if (await new Promise((resolve) => membership.awaitRemoval(node, resolve))) return;
    throw Object.assign(new Error(`${node} is not emptied until all other nodes report \`voters\` without it`), { status: 409 });
  }

  function controlled(running: RunningCluster): ControlledCluster {
    /** A function that has ended, or was given up, changes nothing any more. */
    const note = (action: string, node: NodeId): void => {
      running.signal.throwIfAborted();
      if (!nodes.includes(node)) throw new Error(`${action}: expected one of the nodes ${nodes.join(', ')}, got ${JSON.stringify(node)}`);
      actions.push(`${action} ${node}`);
    };
    const affect = (action: string, node: NodeId, act: (hold: string, done: (nodeEffects: NodeEffects) => void) => void): Promise<void> =>
      new Promise((resolve, reject) => {
        note(action, node);
        act(holdOf(id, node), (nodeEffects) => {
          const result = nodeEffects.get(node);
          if (result?.state === 'missing') reject(new Error(`${action} ${node}: ${result.reason}`));
          else resolve();
        });
      });
    return {
      ...running,
      targets,
      leader: () => leader(),
      kill: (node) => affect('kill', node, (hold, done) => keeper.kill(hold, [node], done)),
      pause: (node) => affect('pause', node, (hold, done) => keeper.pause(hold, [node], done)),
      async rebuild(node) {
        if (typeof cluster.disks === 'string') throw new Error(`rebuild ${node}: ${cluster.disks}, and none of its nodes is ever emptied`);
        if (changesMembers === true) await requireRemoval(node);
        await affect('rebuild', node, (hold, done) => keeper.kill(hold, [node], done, rebuild));
      },
      start: (node) => affect('start', node, (hold, done) => keeper.release(hold, () => done(new Map()))),
      isolate(node) {
        note('isolate', node);
        if (!isolations.has(node)) isolations.set(node, applyAround(node, { kind: 'drop' }));
      },
      heal(node) {
        note('heal', node);
        heal(node);
      },
      resetConnections(node) {
        note('reset the connections of', node);
        links.remove(applyAround(node, { kind: 'reset' }));
      },
    };
  }

  /** Applies the rule to all links between the node and the other nodes, and returns the id of these rules. */
  function applyAround(node: NodeId, rule: LinkRule): string {
    const rules = `${id}/${actions.length}`;
    const others = nodes.filter((other) => other !== node);
    const around = [...others.map((to) => ({ from: node, to })), ...others.map((from) => ({ from, to: node }))];
    links.apply(
      rules,
      order,
      around.map((link) => ({ link, rule })),
    );
    return rules;
  }

  function heal(node: NodeId): void {
    const rules = isolations.get(node);
    if (rules !== undefined) links.remove(rules);
    isolations.delete(node);
  }

  function undo(done: () => void): void {
    for (const node of nodes) heal(node);
    forAll(nodes, (node, released) => keeper.release(holdOf(id, node), released), done);
  }

  function halfDone(cause: Error): FaultlineError {
    const message = `The ${name} failed and may have left the cluster half changed, so nothing after it shows what the system does: ${cause.message}`;
    return new FaultlineError('fault-not-ended', message, { cause });
  }
}

export function isRefusal(error: Error): boolean {
  return error instanceof FaultlineError && error.code === refusedNow;
}
