import type { About } from '../about.ts';
import type { Json, JsonObject } from '../json.ts';
import type { BrokenLink, LinkRule, LinkRuleKind, ResetRule } from '../links.ts';
import type { NodeId } from '../operation.ts';
import type { ClusterControl } from '../running-cluster.ts';
import type { Probe, Request } from '../system.ts';
import type { ClockRule, Ms } from '../time.ts';

/**
 * The target of a fault. A list names nodes. A role is resolved when the step begins: `leader` (the live node that last declared itself in
 * the highest term), `follower` (one other node), `followers` (all others), `one`, `minority` (a random largest minority), `majority` (a
 * random smallest majority), `all`, `trigger` (the node whose trace event or message started the step), or a role of the system's own:
 * every node that has it. `@f3` is the target that step f3 resolved to, `!@f3` every other node.
 */
export type Target = string | readonly NodeId[];

/** The roles that a target may name in every system. `trigger` is possible only in a step that waits for an event. */
export const targetRoles: readonly string[] = ['leader', 'follower', 'followers', 'one', 'minority', 'majority', 'all'];
export const triggerRole = 'trigger';

/**
 * One end of directed links: nodes by target, `clients` (every client thread), `nodes` (every node), `any`. A list may also name single client
 * threads: `c0`.
 */
export type LinkEnd = Target | 'clients' | 'nodes' | 'any';

/** Whether this is the name of a client thread. */
export function isClient(name: string): boolean {
  return /^c\d+$/.test(name);
}

/** A fault that applies a link rule of the same name, with the rule's fields, to every link from `from` to `to`. */
export type LinkFault<Kind extends LinkRuleKind> = { readonly from: LinkEnd; readonly to: LinkEnd; readonly bothWays?: boolean } & Extract<
  LinkRule,
  { kind: Kind }
>;

/** A fault of nodes that has no strength to set. */
export interface NodeFault<Kind extends string> {
  readonly kind: Kind;
  readonly target: Target;
}

/**
 * Everything that is specific to one kind of fault. The schemas of suites and plans, the nemesis, the report, the explorer and the docs
 * read this description, so a new kind needs only a file here and its line in `kinds.ts`, unless it does something to links or disks that
 * no world can do yet. Other code asks for these fields, and compares the name only where it uses or explains that one kind.
 */
export interface FaultDescription<Spec extends { readonly kind: string }> {
  readonly family: FaultFamily;
  /** What the fault does, as the docs show it after the name. */
  readonly does: string;
  readonly fields: FaultFields<Spec>;
  /** What a run with this kind of fault must show to earn a pass. */
  readonly goals: readonly FaultGoal[];
  /** A suite must give at least one of these fields. */
  readonly either?: readonly string[];
  /** What the fault does to its target nodes. Absent: it applies a rule to links, see `linkRuleOf`. */
  readonly acts?: FaultAction<Spec>;
  /** The reason why it is impossible with real processes. */
  readonly simulatedOnly?: string;
  /** With real processes, only /proc can prove its effect. */
  readonly needsProc?: true;
  /** With real processes, it needs the program `strace`. It is drawn only if the user names it, so that a seed means the same everywhere. */
  readonly needsTracer?: true;
  /** For the manual: where it works, if its needs do not say that. */
  readonly onlyWhere?: string;
  /** With real processes, it needs a C compiler. It is drawn only if the user names it, so that a seed means the same everywhere. */
  readonly needsCompiler?: true;
  /** With real processes, each node needs a disk of its own, which only root can create. It is drawn only if the user names it. */
  readonly needsSeparateDisk?: true;
  /** The fault ends as soon as it has begun. */
  readonly isInstant?: true;
  /** Its target nodes may be unable to reach the others during the fault, so a leader among them may have to be replaced. */
  readonly isolates?: true;
  /** Calls over its links may wait until it ends, without an error. */
  readonly stallsConnections?: true;
  /** The kernel drops the packets of the open connections, also after the fault's end. */
  readonly silencesConnections?: true;
  /** It affects single connections, which must therefore pass the proxies. */
  readonly picksConnections?: true;
  /** It works on the bytes of a stream, and not between nodes that exchange whole messages. */
  readonly needsStream?: true;
  /** Calls to the disk return errors, and a correct node may stop. */
  readonly failsDiskCalls?: true;
  /** What a node writes may become durable late, or never. */
  readonly delaysWrites?: true;
  /** It may leave files that the node cannot read, so the finding of a failed start names it. */
  readonly mayLeaveBadFiles?: true;
  /** The damage to a disk is permanent, so only a minority of the nodes may ever be affected. */
  readonly damagesDisk?: true;
  /** A node cannot notice it, and may forget what it has acknowledged. No system promises to survive that. */
  readonly isUnnoticeable?: true;
  /** Its target nodes never restart. */
  readonly isForGood?: true;
  /** The names by which a random schedule selects it, each with a target and strength. */
  readonly drawn: Readonly<Record<string, RandomFaultOf<Spec>>>;
  /** Returns the same fault with another target. Needed if replacing `target`, or one end of its links, is not enough. */
  aimAt?(spec: Spec, target: Target): Spec;
  /** Its strength or shape, as the report shows it directly after the name. */
  detail?(spec: Spec): string;
  /** What happened to one affected node, and to several, as the end of a sentence. */
  readonly befell?: { readonly one: string; readonly several: string };
}

/** `test` is a short noun, like `kills`. `event` follows the name of a service or link in a sentence: `is killed`. */
export type FaultGoal =
  /** Each service is affected under load. `mayBeIdle`: a correct service may give the fault nothing to affect. */
  | { readonly of: 'service'; readonly test: string; readonly event: string; readonly mayBeIdle?: true }
  /** The same, and the disk held data that the node had written. */
  | { readonly of: 'disk'; readonly test: string; readonly event: string }
  /** A node is away for longer than the failover of its service takes. */
  | { readonly of: 'failover'; readonly test: string; readonly event: string }
  /** An affected node shows that it works again, before a restart can repair it. */
  | { readonly of: 'recovery' }
  | LinkGoal;

/** Each link that is in use is broken in one way. */
interface LinkGoal {
  readonly of: 'link';
  readonly test: string;
  readonly event: string;
  /** The reset that aims at the goal. */
  readonly rule: ResetRule;
  isMetBy(rule: ResetRule, broken: BrokenLink): boolean;
}

/** The goal of a fault that may find nothing to affect. */
export function affectsService(test: string, event: string): FaultGoal {
  return { of: 'service', test, event, mayBeIdle: true };
}

/** What a fault does to nodes. The nemesis begins, ends and proves all faults with the same action in the same way. */
type FaultAction<Spec> =
  | StopAction
  | { readonly on: 'clocks'; rule(spec: Spec): ClockRule }
  | { readonly on: 'disks'; rule(spec: Spec): LastingDiskRule }
  /** Holds back their clients. */
  | { readonly on: 'load' }
  /** The system says how: `System.faults`. */
  | { readonly on: 'services' };

/**
 * A kind of fault that a system defines: its nodes are asked to misbehave or to change something for a while, or the user's own code does
 * something to them.
 */
export interface ServiceFault {
  /** What the fault does, as the list of faults shows it after the name. */
  readonly description: string;
  readonly about?: FaultAbout;
  /** What it is for, so that general scenarios can use it. */
  readonly purpose?: FaultPurpose;
  /**
   * Begins the fault on one node: a request, a command or a function, as for `status`, or a request to the leader about this node. The
   * answer is stored as the proof. A node that refuses now (status 409, 429 or 503) makes the fault `idle`. Any other failure makes it
   * `missing`, and `end` is sent, because the fault may have begun.
   * Or settings, with which the node runs until the fault ends. Or a function that controls the whole cluster.
   */
  readonly begin: FaultRequest | OtherSettings | ClusterControl;
  /** Ends the fault on a node that is still up, or by the leader. Absent: it ends by itself, or when the node restarts. */
  readonly end?: FaultRequest | ClusterControl;
  /**
   * Only with the purpose `membership`: once all other nodes report `voters` without the target, its data is deleted. From then on it
   * starts with these settings in addition to those of the run, so that it waits to be added instead of founding a cluster.
   */
  readonly rebuildWith?: JsonObject;
  /**
   * How long `begin` and `end` may each take. Default: 30 s for a fault with an `end`, the time of a probe for one without, and six times
   * `readyTimeout` for `control`.
   */
  readonly timeoutMs?: number;
  /** An affected node may be unable to serve, so only a minority is affected at one time. */
  readonly isolates?: true;
  /** Its `control` calls `rebuild`, so `--attach` refuses it before it has changed anything. */
  readonly rebuilds?: true;
  /** The fault is over as soon as it is answered. */
  readonly isInstant?: true;
  /** It is an operator's task that may run beside other such tasks, and beside itself. The scenario `overlapping-tasks` tries that. */
  readonly mayOverlap?: true;
  /** Has no effect. */
  readonly since?: 2;
  /** Which nodes a random schedule affects. Default: `one`, or `leader` for the purpose `leadership`. */
  readonly target?: string;
  /**
   * An affected node lies. Returns how many of `nodeCount` nodes may lie in a run: a random schedule lets only so many do it, always the same
   * ones for all faults that have this field. Default: the nodes stay honest.
   */
  liarsMax?(nodeCount: number): number;
  /** The minimum number of nodes that a cluster needs for it. Default: 1. */
  readonly minNodes?: number;
}

/**
 * `snapshot`: afterwards, a follower that has been away can catch up only by a snapshot. `compaction`: it rewrites the files of a node.
 * `membership`: `begin` takes its target out of the voters, and `end` makes it a voter again. `leadership`: the leader hands over
 * to another node.
 */
export const faultPurposes = ['snapshot', 'compaction', 'membership', 'leadership'] as const;
export type FaultPurpose = (typeof faultPurposes)[number];

export type FaultRequest = Probe | LeaderRequest;

/**
 * A request about a node, which only the leader can fulfil: to hand over to it, or to remove it from the cluster. If nobody leads, or the
 * leader refuses or does not answer, whoever leads then is asked again for a while.
 */
export interface LeaderRequest {
  /** The path of what the leader is asked first. */
  readonly reads: string;
  /**
   * Returns the request for the leader, which has answered `reads` with `answer`. Undefined if nothing has to change, or nothing may: `up`
   * are the nodes that run and will not be lost later. The others may never come back.
   */
  change(node: NodeId, answer: Json, up: readonly NodeId[]): Request | undefined;
}

/**
 * Restarts the node in an orderly way with these settings in addition to those of the run, and again without them when the fault ends. If a
 * setting selects the program, this tests nodes of another version beside the others, and their upgrade.
 */
interface OtherSettings {
  readonly restartWith: JsonObject;
}

/** Stops processes, until the fault ends unless `how` says otherwise. `damage` is done to each node's disk while the node is down. */
export interface StopAction {
  readonly on: 'processes';
  /** `restart`: one node after the other ends in an orderly way and starts again at once. */
  readonly how: 'kill' | 'pause' | 'power-cut' | 'restart';
  readonly damage?: 'rot' | 'truncate' | 'wipe';
}

/**
 * `slow`: calls take up to `latencyMs` longer. `misdirect`: the next write overwrites older bytes. `skip`: syncs succeed, but do nothing.
 * `fail` with `ENOSPC`: every write and replacement fails. `fail` with `EIO`: the next fsync or replacement fails, and what was not synced
 * may be lost; later ones succeed.
 */
export type LastingDiskRule =
  | { readonly kind: 'slow'; readonly latencyMs: Ms }
  | { readonly kind: 'misdirect' }
  | { readonly kind: 'skip' }
  | { readonly kind: 'fail'; readonly error: 'EIO' | 'ENOSPC' };

/** Faults that test the same property. */
export interface FaultFamily {
  readonly title: string;
  readonly about: FaultAbout;
}

/** For faults, `proof` also says how it is known that they were active. */
interface FaultAbout extends About {
  readonly proof: string;
}

/** One field of a step. In a suite a field in milliseconds has no `Ms` in its name, and takes `3s`. */
export interface FaultField {
  readonly holds:
    | 'target'
    | 'links'
    | 'match'
    | 'duration'
    | 'signed duration'
    | 'share'
    | 'count'
    | 'count or zero'
    | 'drift'
    | 'flag'
    | 'choice'
    | 'text';
  readonly about?: string;
  readonly optional?: true;
  /** The default value: a suite may omit the field, a plan always has it. */
  readonly otherwise?: number;
  /** The possible values of a `choice`. */
  readonly among?: readonly string[];
}

/** A description for each field of the type, optional if the field is optional. */
type FaultFields<Spec> = {
  readonly [Name in Exclude<keyof Spec, 'kind'> as Spec[Name] extends undefined ? never : Name]-?: FaultField &
    (Record<never, never> extends Pick<Spec, Name> ? { readonly optional: true } : { readonly optional?: never });
};

/** A kind of fault with a chosen target and strength, under a name that `nemesis.faults` of a suite may contain. */
export interface RandomFaultOf<Spec> {
  readonly description: string;
  /** The minimum number of nodes that a cluster needs for it. */
  readonly minNodes: number;
  /**
   * `soft`: the cluster continues to work. `hard`: at most a minority is lost. `fatal`: nothing works until the fault ends. A soft fault
   * may overlap a hard one.
   */
  readonly weight: 'soft' | 'hard' | 'fatal';
  /** It is drawn only if the user names it. */
  readonly isOnRequest?: true;
  /** Its time in a schedule is filled with many short injections, each drawn anew. In the simulation, only if the user names it. */
  readonly isBurst?: true;
  /**
   * Draws the fault. The step's id is part of the key of every random draw. If the leader is unknown, a fault that suits any node affects
   * any node. A fault that is named after the leader is drawn nevertheless, and `unmetNeed` reports that it is impossible.
   */
  draw(seed: number, id: string, nodes: readonly NodeId[], leaderIsKnown: boolean): Spec;
  /** Replaces `draw` on real processes. The plans of the simulation's seeds stay as they are. */
  drawReal?(seed: number, id: string, nodes: readonly NodeId[], leaderIsKnown: boolean): Spec;
}

export function soft<Spec>(description: string, draw: RandomFaultOf<Spec>['draw'], minNodes = 2): RandomFaultOf<Spec> {
  return { description, minNodes, weight: 'soft', draw };
}

export function hard<Spec>(description: string, minNodes: number, draw: RandomFaultOf<Spec>['draw']): RandomFaultOf<Spec> {
  return { description, minNodes, weight: 'hard', draw };
}

export function fatal<Spec>(description: string, minNodes: number, draw: RandomFaultOf<Spec>['draw']): RandomFaultOf<Spec> {
  return { description, minNodes, weight: 'fatal', draw };
}

/** The field of a fault of nodes. */
export const onNodes = { target: { holds: 'target' } } as const;
