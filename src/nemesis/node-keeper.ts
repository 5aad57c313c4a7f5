/**
 * Keeps every node in the state that the active faults require: down while any fault holds it down, paused while any fault holds it paused,
 * otherwise up. The end of a fault removes only its own hold. A power cut waits until all of its targets are free, to affect them at the
 * same time.
 *
 * A node that ended by itself stays down until the heal, unless the run revives it. If it ended because its disk failed,
 * it stays down only until no fault makes its disk fail. One that has halted instead of exiting is killed and restarted at that time. A node
 * that is lost (its disk is gone, or the node reported it as damaged) stays down permanently; the heal does not wait for it and does not
 * fail because of it. A node that was ready before but does not become ready after a restart does not fail the heal either, and the next
 * heal or `startAgain` tries it again: it may be waiting for something that the faults took away.
 */
import { type Cluster, disksOf, notBack, type PowerCutLoss, processesOf, type StartOptions } from '../cluster/index.ts';
import { type Done, FaultlineError, GRACE_FACTOR, type JsonObject, type LastingDiskRule, type Ms, type NodeId } from '../core/index.ts';
import { createNodeLocks } from './node-locks.ts';
import type { NodeEffect, NodeEffects } from './targets.ts';
import { createNodeStates, type Hold } from './targets.ts';

export interface NodeKeeper {
  /** `whileDown` is called for each node once it is down and before anything can start it; its error makes the effect `missing`. */
  kill(
    fault: string,
    nodes: readonly NodeId[],
    done: (nodeEffects: NodeEffects) => void,
    whileDown?: (node: NodeId, done: Done) => void,
  ): void;
  /**
   * Stops the node in an orderly way, and calls `done` when it runs again, unless another fault holds it down. `settings` are added to the
   * node's own until this fault restarts it again. `whileDown`: as for `kill`.
   */
  restart(
    fault: string,
    nodes: readonly NodeId[],
    settings: JsonObject,
    done: (nodeEffects: NodeEffects) => void,
    whileDown?: (node: NodeId, done: Done) => void,
  ): void;
  /** The node has these settings in addition from its next start on. */
  addSettings(fault: string, node: NodeId, settings: JsonObject): void;
  pause(fault: string, nodes: readonly NodeId[], done: (nodeEffects: NodeEffects) => void): void;
  powerCut(fault: string, nodes: readonly NodeId[], done: PowerCutDone): void;
  /** Makes disk calls of these nodes fail. They go on until they end by themselves. The fault removes the rule before its `release`. */
  failDisks(fault: string, nodes: readonly NodeId[], rule: LastingDiskRule, done: (nodeEffects: NodeEffects) => void): void;
  /** Removes the fault's holds. Calls `done` when every node without other holds runs again (or cannot be started). */
  release(fault: string, done: () => void): void;
  /** Calls the listener once, at the node's next boot. */
  onceStarted(node: NodeId, listener: (boot: number) => void): void;
  died(node: NodeId, diskFailed?: true): void;
  /** A node has ended by itself because of a fault, which holds it down from now on. */
  left(fault: string, node: NodeId): void;
  /** Starts a node that has ended by itself, as soon as nothing holds it down. */
  revive(node: NodeId): void;
  /** Starts nodes that were not ready in time. Calls `done` when those without holds are up, or cannot be started. */
  startAgain(nodes: readonly NodeId[], done: () => void): void;
  /** The next start of these nodes does not wait for the services that they need. */
  ignoreNeedsOnce(nodes: readonly NodeId[]): void;
  halted(node: NodeId): void;
  /**
   * Removes every hold except those of the faults `kept`, and starts all nodes without holds. Calls `done` when these are up, except lost
   * ones, or with an error that says what prevents it.
   */
  heal(kept: readonly string[], done: Done): void;
}

/** See `Disks.powerCut`. */
type PowerCutDone = (nodeEffects: NodeEffects, loss: PowerCutLoss, hasData: readonly NodeId[] | undefined) => void;

export interface NodeKeeperEvents {
  /** The nodes of each service that this node needs. */
  neededBy?(node: NodeId): readonly (readonly NodeId[])[];
  down(node: NodeId): void;
  started(node: NodeId, boot: number): void;
  /** Called when a start that began at `fromMs` has not made the node ready in time. */
  missedStart?(node: NodeId, fromMs: Ms): void;
  /** Called when a node that had halted has been killed. */
  killedHalted?(node: NodeId): void;
  /** Called when a node's state has changed. */
  changed(): void;
  /** Called when the world cannot start or resume a node: a failure of the harness. */
  failed(error: Error): void;
}

type Move = 'start' | 'resume' | 'pause' | 'kill';

/** A node that was started this many times in the heal phase and died each time is left down. */
const healStartsMax = 3;

export function createNodeKeeper(
  cluster: Cluster,
  nodes: readonly NodeId[],
  startOptions: (node: NodeId) => StartOptions,
  events: NodeKeeperEvents,
): NodeKeeper {
  const mover = createMover(cluster, nodes, startOptions, events);
  const { locks, stateOf, settle, whenSettled } = mover;
  const processes = processesOf(cluster);
  const disks = disksOf(cluster);

  return {
    kill: (fault, targets, done, whileDown) => affectEach(targets, 'downBy', processes.kill, fault, done, whileDown),
    restart(fault, targets, settings, done, whileDown) {
      for (const node of targets) stateOf(node).settings.set(fault, settings);
      affectEach(targets, 'downBy', processes.stop, fault, (nodeEffects) => release(fault, () => done(nodeEffects)), whileDown);
    },
    addSettings: (fault, node, settings) => void stateOf(node).settings.set(fault, settings),
    pause: (fault, targets, done) => affectEach(targets, 'pausedBy', processes.pause, fault, done),
    powerCut,
    failDisks: (fault, targets, rule, done) =>
      affectEach(targets, 'diskFailsBy', (node, answer) => disks.setRule(node, fault, rule, answer), fault, done),
    release,
    onceStarted: (node, listener) => stateOf(node).started.push(listener),
    died,
    left(fault, node) {
      stateOf(node).downBy.add(fault);
      stateOf(node).healStarts = 0;
      died(node);
      revive(node);
    },
    revive,
    startAgain(targets, done) {
      for (const node of targets) {
        stateOf(node).barred = false;
        stateOf(node).late = false;
      }
      whenSettled(targets, done);
    },
    ignoreNeedsOnce(targets) {
      for (const node of targets) stateOf(node).ignoresNeeds = true;
    },
    halted(node) {
      stateOf(node).haltedBoot = cluster.boot(node);
      settle();
    },
    heal: mover.heal,
  };

  function died(node: NodeId, diskFailed?: true): void {
    stateOf(node).crashed = diskFailed !== true;
    events.down(node);
    events.changed();
    settle();
  }

  function revive(node: NodeId): void {
    // A start that has just failed must still see that the node has crashed.
    locks.acquire([node], (finish) => {
      stateOf(node).crashed = false;
      finish();
      settle();
    });
  }

  function release(fault: string, done: () => void): void {
    const freed = nodes.filter((node) => {
      const { downBy, pausedBy, diskFailsBy } = stateOf(node);
      return [downBy, pausedBy, diskFailsBy].filter((holds) => holds.delete(fault)).length > 0;
    });
    whenSettled(freed, done);
  }

  function affectEach(
    targets: readonly NodeId[],
    hold: Hold,
    affectNode: (node: NodeId, done: Done) => void,
    fault: string,
    done: (nodeEffects: NodeEffects) => void,
    whileDown?: (node: NodeId, done: Done) => void,
  ): void {
    const nodeEffects = new Map<NodeId, NodeEffect>();
    for (const node of targets) stateOf(node)[hold].add(fault);
    for (const node of targets) {
      (hold === 'downBy' ? acquireToStop : locks.acquire)([node], (finish) => {
        const state = cluster.state(node);
        const isAlreadyAffected = state === 'down' || (hold === 'pausedBy' && state === 'paused');
        const conclude = (nodeEffect: NodeEffect): void => {
          nodeEffects.set(node, nodeEffect);
          if (nodeEffects.size === targets.length) done(nodeEffects);
          finish();
          settle();
        };
        const answer = (error?: Error): void => {
          const nodeEffect = concludeEffect(node, hold, fault, isAlreadyAffected, error);
          if (whileDown === undefined || nodeEffect.state === 'missing') return conclude(nodeEffect);
          whileDown(node, (failure) => conclude(failure === undefined ? nodeEffect : { state: 'missing', reason: failure.message }));
        };
        if (isAlreadyAffected) answer();
        else affectNode(node, answer);
      });
    }
  }

  function powerCut(fault: string, targets: readonly NodeId[], done: PowerCutDone): void {
    for (const node of targets) stateOf(node).downBy.add(fault);
    acquireToStop(targets, (finish) => {
      const victims = targets.filter((node) => cluster.state(node) !== 'down');
      const answer = (error?: Error, loss: PowerCutLoss = {}, hasData?: readonly NodeId[]): void => {
        const nodeEffects = targets.map((node): [NodeId, NodeEffect] => {
          return [node, concludeEffect(node, 'downBy', fault, !victims.includes(node), error)];
        });
        done(new Map(nodeEffects), loss, hasData);
        finish();
        settle();
      };
      if (victims.length === 0) answer();
      else disks.powerCut(victims, answer);
    });
  }

  /** A start at which a file operation is held would not end by itself, so it is interrupted. The caller's hold keeps the node down. */
  function acquireToStop(targets: readonly NodeId[], stop: (finish: () => void) => void): void {
    const isHeldInStart = (node: NodeId): boolean => cluster.state(node) === 'starting' && disks.files?.heldAt(node) !== undefined;
    if (targets.length === 0 || !targets.every(isHeldInStart)) return locks.acquire(targets, stop);
    for (const node of targets) stateOf(node).isInterrupted = true;
    stop(() => {});
  }

  function concludeEffect(node: NodeId, hold: Hold, fault: string, isAlreadyAffected: boolean, error: Error | undefined): NodeEffect {
    // A node may also have ended by itself between the state check and the injection.
    if (isAlreadyAffected || (error !== undefined && cluster.state(node) === 'down')) return { state: 'merged' };
    if (error !== undefined) {
      stateOf(node)[hold].delete(fault);
      return { state: 'missing', reason: error.message };
    }
    if (hold === 'downBy') events.down(node);
    events.changed();
    return { state: 'in-force' };
  }
}

/** Starts, pauses and resumes nodes until each is in the state that its holds require. */
function createMover(cluster: Cluster, nodes: readonly NodeId[], startOptions: (node: NodeId) => StartOptions, events: NodeKeeperEvents) {
  const locks = createNodeLocks();
  const stateOf = createNodeStates(nodes);
  let waiters: { readonly nodes: readonly NodeId[]; done(): void }[] = [];
  let healing = false;
  let settling = false;
  let settleAgain = false;

  return { locks, stateOf, settle, whenSettled, heal };

  function heal(kept: readonly string[], done: Done): void {
    healing = true;
    for (const node of nodes) stateOf(node).lift(kept);
    whenSettled(nodes, () => {
      healing = false;
      done(
        notHealed(
          cluster,
          nodes.filter((node) => stateOf(node).downBy.size === 0 && !stateOf(node).late),
        ),
      );
    });
  }

  function whenSettled(these: readonly NodeId[], done: () => void): void {
    waiters.push({ nodes: these, done });
    settle();
  }

  /** Moves every free node to the state that its holds require, and calls the waiters whose nodes have settled. */
  function settle(): void {
    settleAgain = true;
    if (settling) return;
    settling = true;
    while (settleAgain) {
      settleAgain = false;
      for (const node of nodes) if (locks.isFree(node)) startMove(node);
      const ready = waiters.filter((waiter) => waiter.nodes.every((node) => locks.isFree(node) && moveOf(node) === 'none'));
      waiters = waiters.filter((waiter) => !ready.includes(waiter));
      for (const waiter of ready) waiter.done();
    }
    settling = false;
  }

  function moveOf(node: NodeId): Move | 'none' {
    const { downBy, pausedBy, diskFailsBy, barred, crashed, haltedBoot } = stateOf(node);
    if (barred || downBy.size > 0 || cluster.lost(node) !== undefined) return 'none';
    const state = cluster.state(node);
    if (state === 'down') return (crashed && !healing) || diskFailsBy.size > 0 ? 'none' : 'start';
    if (state === 'paused') return pausedBy.size > 0 ? 'none' : 'resume';
    if (state !== 'up') return 'none';
    // The node was killed while paused, and the kill ended first: the pause continues.
    if (pausedBy.size > 0) return 'pause';
    return haltedBoot === cluster.boot(node) && diskFailsBy.size === 0 ? 'kill' : 'none';
  }

  /** A node starts after the services that it needs, unless they will not come back by themselves. */
  function isAwaited(service: readonly NodeId[]): boolean {
    const isMoving = (node: NodeId): boolean => !locks.isFree(node) || moveOf(node) !== 'none';
    const isHeld = (node: NodeId): boolean => stateOf(node).downBy.size + stateOf(node).pausedBy.size > 0;
    if (healing) return service.some(isMoving);
    return service.every((node) => cluster.state(node) !== 'up') && service.some((node) => isMoving(node) || isHeld(node));
  }

  function startMove(node: NodeId): void {
    const move = moveOf(node);
    const heedsNeeds = healing || stateOf(node).ignoresNeeds !== true;
    if (move === 'none' || (move === 'start' && heedsNeeds && events.neededBy?.(node).some(isAwaited) === true)) return;
    locks.acquire([node], (finish) => {
      const fromMs = cluster.clock.now();
      const answer = (error?: Error, started?: { readonly boot: number }): void => {
        if (error !== undefined) moveFailed(node, move, error, fromMs);
        else if (move === 'kill') {
          events.down(node);
          events.killedHalted?.(node);
        }
        if (started !== undefined) nodeStarted(node, started.boot);
        finish();
        events.changed();
        settle();
      };
      if (move === 'start') start(node, answer);
      else processesOf(cluster)[move](node, answer);
    });
  }

  function start(node: NodeId, answer: (error?: Error, started?: { readonly boot: number }) => void): void {
    const own = stateOf(node);
    own.crashed = false;
    own.isInterrupted = false;
    if (healing) own.healStarts += 1;
    if (own.healStarts > healStartsMax) return answer(keepsDying(node));
    // A program that finds its dependency down may back off before it is ready.
    const options = { ...startOptions(node), ...(own.ignoresNeeds === true && { timeoutFactor: GRACE_FACTOR }) };
    own.ignoresNeeds = false;
    cluster.start(node, { ...options, config: Object.assign({}, options.config, ...own.settings.values()) }, answer);
  }

  function nodeStarted(node: NodeId, boot: number): void {
    const listeners = stateOf(node).started;
    stateOf(node).started = [];
    events.started(node, boot);
    for (const listener of listeners) listener(boot);
  }

  function moveFailed(node: NodeId, move: Move, error: Error, fromMs: Ms): void {
    const gone = cluster.state(node) === 'down';
    // The node may have sent reports before it ended.
    if (move === 'start' && gone) events.down(node);
    if (move === 'start' && stateOf(node).isInterrupted === true) return;
    // Already reported as the node's own death.
    if (cluster.lost(node) !== undefined || (move === 'start' && stateOf(node).crashed)) return;
    if (error instanceof FaultlineError && error.code === notBack) notReadyAgain(node, fromMs);
    else if (move === 'pause') stateOf(node).pausedBy.clear();
    // If a node ended before it could be resumed or killed, this is not a failure: the next move starts it.
    else if (move === 'start' || !gone) {
      stateOf(node).barred = true;
      events.failed(error);
    }
  }

  function notReadyAgain(node: NodeId, fromMs: Ms): void {
    const own = stateOf(node);
    // A start that began before this heal is repeated in it.
    own.barred = !healing || own.healStarts > 0;
    own.late = own.barred;
    events.missedStart?.(node, fromMs);
  }
}

function keepsDying(node: NodeId): FaultlineError {
  const got = `Node ${node} was started ${healStartsMax} times to heal the cluster and died each time`;
  return new FaultlineError('node-keeps-dying', `${got}; look at the end of its log for why it ends.`);
}

function notHealed(cluster: Cluster, awaited: readonly NodeId[]): Error | undefined {
  const behind = awaited.filter((node) => cluster.lost(node) === undefined && cluster.state(node) !== 'up');
  if (behind.length === 0) return undefined;
  const states = behind.map((node) => `${node} is ${cluster.state(node)}`).join(', ');
  return new FaultlineError('not-healed', `Every node should be up after the heal, but ${states}; the nodes' logs show why.`);
}
