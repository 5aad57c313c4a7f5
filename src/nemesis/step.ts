import { registrationOf } from '../agenda/index.ts';
import {
  type Clock,
  commonNameOf,
  defined,
  type FaultReport,
  type FaultStep,
  holdsOperation,
  type Json,
  type Ms,
  type NemesisEventName,
  type NodeId,
  roundMs,
  stateUnder,
  type Timer,
  triggerRole,
  type When,
  type WhoServes,
} from '../core/index.ts';
import type { Proof } from './active-fault.ts';
import { beginAbsence, type LeaderAbsence, type Leadership, withLeaderProof } from './leadership.ts';
import type { ReplicaReports } from './replica-reports.ts';
import { type ResolveContext, type ResolvedStep, resolveStep } from './resolve-step.ts';
import { isAddedTask } from './schedules/index.ts';
import type { SeenOperations } from './seen-operations.ts';
import { onAnyNode } from './targets.ts';
import { type Cause, heldOperationCause, type TriggerOutcome, type Triggers } from './trigger.ts';

/** What a step needs from its schedule. */
export interface StepContext extends ResolveContext {
  readonly clock: Clock;
  readonly triggers: Triggers;
  /** Only for a drawn schedule on FUSE disks. */
  readonly seenOperations: SeenOperations | undefined;
  readonly leadership: Leadership;
  readonly replicas: ReplicaReports;
  /** The longest time that a failover takes. */
  readonly failoverMaxMs: Ms;
  /** How late the simulated network may deliver the second copy of a message. */
  readonly lateCopiesMs: Ms;
  /** The system's name for an epoch. */
  readonly epochName: string;
  readonly whoServes: WhoServes;
  can(kind: string): true | string;
  record(f: NemesisEventName, value: Json): void;
  /**
   * Calls `begun` with the time that the step's times count from: the start of step `after`, or of the phase. Calls `never` if that step
   * will not begin.
   */
  whenBegun(after: string | undefined, begun: (fromMs: Ms) => void, never: (reason: string) => void): void;
  /** Whether another fault is active, or any node is not up. */
  disturbed(step: string): boolean;
  /** Whether another of the system's own faults may keep this node from answering, although the node is up. */
  isIsolated(node: NodeId, step: string): boolean;
  begun(step: Step): void;
  /** Called once the fault has affected all its nodes. */
  becameActive(): void;
  done(step: Step): void;
  /** Corrects the fault's own proof. */
  correctProof?(proof: Proof): Proof;
  /**
   * For a drawn schedule: the end of the phase in which its faults must begin. A fault that finds no leader then affects another node, and
   * one whose message does not come begins without it. Absent: such faults are `missing`.
   */
  endOfDrawn?(): Ms;
  /** The steps belong to the majority phase. */
  readonly ofMajorityPhase?: true;
  /** The scenario that has injected the step. */
  readonly scenario?: string | undefined;
}

/** `waiting` for its trigger, `resolving` its targets, `beginning` until it is active, `ending` until the affected nodes have recovered. */
export type StepState = 'waiting' | 'resolving' | 'beginning' | 'active' | 'ending' | 'done';

/** How long a role may take to be resolved, unless the step has its own limit. */
export const defaultResolveWithinMs = 5000;

/** One step of a schedule, from its trigger to its report. */
export class Step {
  readonly id: string;
  state: StepState = 'waiting';
  beganAtMs: Ms | undefined;
  /** Why the step is `missing`. */
  reason: string | undefined;
  readonly #step: FaultStep;
  readonly #order: number;
  readonly #context: StepContext;
  readonly #disarms: (() => void)[] = [];
  #resolved: ResolvedStep | undefined;
  #waitsFor = '';
  #activeAtMs: Ms = 0;
  #endedAtMs: Ms | undefined;
  #endRequested = false;
  #setOffBy: NodeId | undefined;
  #cause: Cause | undefined;
  #absence: LeaderAbsence | undefined;
  #timer: Timer | undefined;

  constructor(step: FaultStep, order: number, context: StepContext) {
    this.id = step.id;
    this.#step = step;
    this.#order = order;
    this.#context = context;
  }

  /** For the progress display: the kind, and the nodes it affected. */
  get title(): string {
    return [commonNameOf(this.#step), ...('shape' in this.#step ? [this.#step.shape] : []), ...(this.affected ?? [])].join(' ');
  }

  get affected(): readonly NodeId[] | undefined {
    return this.#resolved?.affected;
  }

  get kind(): string {
    return this.#step.kind;
  }

  get isRepeated(): boolean {
    return this.#step.everyMs !== undefined;
  }

  /** Called when the phase begins: waits for the step's trigger. */
  arm(): void {
    // A drawn fault is injected in any case: its message only lets it begin earlier.
    const giveUp = (why: string): void => (this.#context.endOfDrawn === undefined ? this.#miss(why) : this.inject());
    this.#armTrigger(this.#step.when, { fire: (by, cause) => this.inject(by, cause), gaveUp: giveUp, never: giveUp });
  }

  /** Called after a change that the step's targets may have waited for. */
  retry(): void {
    if (this.state === 'resolving') this.#tryResolve();
  }

  /** Called when another fault begins or a node dies. */
  disturb(): void {
    if (this.#absence !== undefined && (this.state === 'beginning' || this.state === 'active')) this.#absence.disturbed = true;
  }

  /** Ends the step as `missing` if it has not begun. */
  giveUp(): void {
    if (this.state === 'waiting') this.#miss('the schedule ended before what sets it off came');
    else if (this.state === 'resolving') this.#miss(`the schedule ended while it waited for ${this.#waitsFor}`);
  }

  /** A fault that is still beginning ends once it is active: its effect must be complete before it can be undone. */
  end(): void {
    if (this.state === 'beginning') this.#endRequested = true;
    if (this.state !== 'active' || this.#resolved === undefined) return;
    this.state = 'ending';
    this.#dropTriggers();
    if (this.#absence !== undefined) this.#absence.awayMs = roundMs(this.#context.clock.now() - this.#activeAtMs);
    this.#resolved.fault.end(() => this.#finish());
  }

  report(): FaultReport {
    const { state: outcome, effect, reason: why } = this.#proof();
    return {
      id: this.id,
      kind: this.#step.kind,
      target: this.#resolved?.target ?? [],
      state: outcome,
      ...defined({ beganAtMs: this.beganAtMs, endedAtMs: this.#endedAtMs }),
      effect,
      ...defined({ reason: why, scenario: this.#context.scenario, restarts: this.#resolved?.fault.restarts?.() }),
      ...(this.#context.ofMajorityPhase === true ? { ofCore: true as const } : {}),
    };
  }

  #armTrigger(when: When, on: TriggerOutcome & { never(reason: string): void }): void {
    const live = { waiting: true };
    this.#disarms.push(() => {
      live.waiting = false;
    });
    const begun = (fromMs: Ms): void => {
      if (live.waiting) this.#disarms.push(this.#context.triggers.arm(when, fromMs, on));
    };
    this.#context.whenBegun(when.after, begun, (why) => {
      if (live.waiting) on.never(why);
    });
  }

  /** Begins the step as soon as its targets are known. `by`: the node whose message or event set it off. */
  inject(by?: NodeId, cause?: Cause): void {
    this.state = 'resolving';
    this.#cause = cause;
    // If a client sent the message, there is no node to affect.
    this.#setOffBy = by !== undefined && this.#context.nodes.includes(by) ? by : undefined;
    const can = holdsOperation(this.#step) || this.#context.can(this.#step.kind);
    if (can !== true) return this.#miss(can);
    const withinMs = this.#step.resolveWithinMs ?? defaultResolveWithinMs;
    const giveUp = (): void => this.#miss(`waited ${withinMs} ms for ${this.#waitsFor}`);
    const endMs = this.#context.endOfDrawn?.();
    if (endMs === undefined) this.#timer = this.#context.clock.timer(withinMs, giveUp);
    else {
      // The latest start at which the fault can still last for its drawn duration.
      const leftMs = Math.max(0, endMs - (this.#step.forMs ?? 0) - this.#context.clock.now());
      this.#timer = this.#context.clock.timer(Math.min(withinMs, leftMs), () => {
        this.#tryResolve(onAnyNode(this.#step, ['leader', 'follower']));
        if (this.state === 'resolving') giveUp();
      });
    }
    this.#tryResolve(endMs !== undefined && this.#setOffBy === undefined ? onAnyNode(this.#step, [triggerRole]) : this.#step);
  }

  #tryResolve(requested: FaultStep = this.#step): void {
    const isAdded = this.#context.endOfDrawn !== undefined && isAddedTask(this.#step);
    const isDisturbedOnPurpose = registrationOf(this.#context.scenario ?? '')?.disturbsTasks === true;
    const mayFail = (): boolean => isDisturbedOnPurpose || (isAdded && this.#context.disturbed(this.id));
    const isNodeIsolated = (node: NodeId): boolean => this.#context.isIsolated(node, this.id);
    const resolution = resolveStep(requested, this.#order, { ...this.#context, setOffBy: this.#setOffBy, mayFail, isNodeIsolated });
    if ('waitsFor' in resolution) this.#waitsFor = resolution.waitsFor;
    else if ('impossible' in resolution) this.#miss(resolution.impossible);
    else this.#beginAtOperation(resolution);
  }

  /** A crash names the file operation before which it comes: one that a slow disk holds, or one that it has waited for. */
  #beginAtOperation(resolution: ResolvedStep): void {
    const { disks, seenOperations } = this.#context;
    const isCrash = stateUnder(this.kind) === 'down';
    const [held] = isCrash ? resolution.affected.flatMap((node) => disks.files?.heldAt(node) ?? []) : [];
    if (held !== undefined) this.#cause ??= heldOperationCause(held, () => {});
    if (held === undefined && seenOperations?.isAwaitedBy(this.#step) === true) this.#awaitOperation(resolution, seenOperations);
    else this.#begin(resolution);
  }

  /** The wait takes at most half of the fault's duration, and is deducted from it, so that the schedule stays as it was drawn. */
  #awaitOperation(resolution: ResolvedStep, seen: SeenOperations): void {
    const { clock } = this.#context;
    const { forMs = 0 } = this.#step;
    const fromMs = clock.now();
    const begin = (cause?: Cause): void => {
      this.#cause = cause;
      this.#begin(resolution, Math.max(forMs / 2, fromMs + forMs - clock.now()));
    };
    this.#dropTriggers();
    this.state = 'waiting';
    this.#timer = clock.timer(Math.min(seen.waitMaxMs, forMs / 2), () => begin());
    this.#disarms.push(seen.arm(this.id, resolution.affected, begin));
  }

  #begin(resolution: ResolvedStep, forMs: Ms | undefined = this.#step.forMs): void {
    this.#dropTriggers();
    this.#resolved = resolution;
    this.state = 'beginning';
    this.beganAtMs = roundMs(this.#context.clock.now());
    this.#absence = this.#leaderAffected(resolution);
    this.#context.record('fault-begin', { id: this.id, kind: this.#step.kind, target: resolution.target });
    // A fault of the system begins with a request or a command, which the node may be unable to answer while it is held.
    if (Object.hasOwn(this.#context.faults, this.#step.kind)) this.#cause?.release(true);
    resolution.fault.begin(() => {
      this.#cause?.release();
      this.state = 'active';
      this.#activeAtMs = this.#context.clock.now();
      if (this.#endRequested || resolution.fault.proof().state === 'missing') this.end();
      else if (forMs !== undefined) this.#timer = this.#context.clock.timer(forMs, () => this.end());
      this.#context.becameActive();
    });
    const end = (_?: NodeId, cause?: Cause): void => {
      this.end();
      cause?.release();
    };
    if (this.#step.until !== undefined && !isOver(this.state))
      this.#armTrigger(this.#step.until, { fire: end, gaveUp: () => end(), never: () => {} });
    this.#context.begun(this);
  }

  #finish(): void {
    this.state = 'done';
    this.#endedAtMs = roundMs(this.#context.clock.now());
    if (this.#absence !== undefined) this.#absence.epochAtEnd = this.#context.leadership.highestEpoch();
    this.#recordEnd();
  }

  #miss(why: string): void {
    this.#cause?.release();
    this.#dropTriggers();
    this.state = 'done';
    this.reason = why;
    this.#recordEnd();
  }

  #recordEnd(): void {
    const { state: outcome, effect, reason: why } = this.#proof();
    this.#context.record('fault-end', { id: this.id, state: outcome, effect, ...defined({ reason: why }) });
    this.#context.done(this);
  }

  #dropTriggers(): void {
    for (const disarm of this.#disarms.splice(0)) disarm();
    if (this.#timer !== undefined) this.#context.clock.cancel(this.#timer);
    this.#timer = undefined;
  }

  #leaderAffected({ affected }: ResolvedStep): LeaderAbsence | undefined {
    const { leadership, nodes } = this.#context;
    const leader = leadership.leader();
    const epoch = leadership.highestEpoch();
    if (leader === undefined || epoch === undefined || !affected.includes(leader)) return undefined;
    const others = nodes.filter((node) => !affected.includes(node));
    const canLead = this.#context.whoServes({ nodes, up: others, cuts: [] }).length > 0;
    return beginAbsence(this.#step, canLead, epoch, this.#context.disturbed(this.id));
  }

  #proof(): Proof {
    if (this.#resolved === undefined) return { state: 'missing', effect: {}, reason: this.reason ?? 'it has not begun' };
    const ofFault = this.#resolved.fault.proof();
    const proven = this.#cause === undefined ? ofFault : { ...ofFault, effect: { ...this.#cause.effect(), ...ofFault.effect } };
    const own = this.#context.correctProof?.(proven) ?? proven;
    const { leadership } = this.#context;
    if (this.#absence === undefined || leadership.highestEpoch() === undefined) return own;
    return withLeaderProof(own, this.#absence, leadership, this.#context);
  }
}

function isOver(state: StepState): boolean {
  return state === 'ending' || state === 'done';
}
