import { type CheckerResult, type Finding, getOrInsert, type JsonObject, type NodeId, type Verdict } from '../../src/core/index.ts';
import type { Declaration } from './declaration.ts';
import { type RuleName, ruleNames } from './rule-names.ts';
import { ruleNeeds } from './rule-needs.ts';

/** The position of an event in the trace, which is enough to find its line. */
export interface TraceLocation {
  readonly node: NodeId;
  readonly boot: number;
  readonly seq: number;
  /** Time of the event. */
  readonly at: number;
}

/**
 * Maximum number of findings kept for each rule, because one broken node may break the same rule a thousand times. All violations are
 * counted, and the earliest ones are reported.
 */
const MAX_FINDINGS_PER_RULE = 5;
/** How many gaps in the trace are described; further ones are only counted. */
const MAX_BLIND_SPOTS = 20;
/** How many violations of each rule wait for a declared kind of event; further ones are dropped. */
const MAX_HELD_PER_RULE = 100;

/** A violation of one rule. */
export interface Violation extends Pick<Finding, 'about' | 'differing' | 'harm' | 'node' | 'when'> {
  readonly rule: RuleName;
  /** What went wrong and on which nodes, as `Finding.title`. */
  readonly title: string;
  readonly message: string;
  readonly trace: readonly TraceLocation[];
  readonly evidence?: JsonObject;
  /** The events in `trace` prove it, whichever others are missing. */
  readonly isContradiction?: boolean;
}

/** The ledger as the rules of one Raft group use it. */
export type GroupLedger = Pick<Ledger, 'account' | 'violated' | 'addBlindSpot' | 'hasBlindSpots'>;

interface RuleAccount {
  evaluated: number;
  violations: number;
}

/** The `data` of the result. */
interface RaftSafetyData {
  /** `unknown`: the rule was never evaluated, or a part of the trace is missing. */
  readonly rules: Readonly<Record<RuleName, { readonly verdict: Verdict; readonly evaluated: number; readonly violations: number }>>;
  /** Describes gaps in the trace, one sentence each; at most 20 of `blindSpotCount`. */
  readonly blindSpots: readonly string[];
  readonly blindSpotCount: number;
}

/** Counts how often each rule was evaluated, and collects the violations and the gaps in the trace. */
export class Ledger {
  readonly #found: (finding: Finding) => void;
  readonly #accounts: Readonly<Record<RuleName, RuleAccount>> = openAccounts();
  readonly #findings: Finding[] = [];
  readonly #blindSpots: string[] = [];
  #blindSpotCount = 0;
  readonly #declaration: Declaration;
  /** Violations that may only mean that the trace lacks a kind of event which it declares. */
  readonly #held = new Map<RuleName, Violation[]>();

  constructor(found: (finding: Finding) => void, declaration: Declaration) {
    this.#found = found;
    this.#declaration = declaration;
  }

  /** Names the group in all that its rules report. */
  ofGroup(name: string | undefined): GroupLedger {
    if (name === undefined) return this;
    const hasBlindSpots = (): boolean => this.hasBlindSpots;
    return {
      account: (rule) => this.account(rule),
      violated: ({ title, message, ...violation }) =>
        this.violated({
          ...violation,
          title: `group ${name}: ${title}`,
          message: `Group ${name}: ${message}`,
        }),
      addBlindSpot: (reason) => this.addBlindSpot(`group ${name}: ${reason}`),
      get hasBlindSpots() {
        return hasBlindSpots();
      },
    };
  }

  /** The counters of one rule. The rule adds one to `evaluated` each time it checks something. */
  account(rule: RuleName): { evaluated: number } {
    return this.#accounts[rule];
  }

  violated(violation: Violation): void {
    const { rule, isContradiction } = violation;
    if (isContradiction === true || this.#inDoubt(rule).length === 0) return this.#record(violation);
    const held = getOrInsert(this.#held, rule, () => []);
    if (held.length < MAX_HELD_PER_RULE) held.push(violation);
  }

  /** Called for the first event of each kind, which may end a doubt. */
  release(): void {
    for (const [rule, held] of this.#held) {
      if (this.#inDoubt(rule).length > 0) continue;
      this.#held.delete(rule);
      for (const violation of held) this.#record(violation);
    }
  }

  #inDoubt(rule: RuleName): string[] {
    return this.#declaration.inDoubt(ruleNeeds[rule].reliesOn);
  }

  #record({ rule, message, trace, evidence, isContradiction: _, ...more }: Violation): void {
    const account = this.#accounts[rule];
    account.violations += 1;
    account.evaluated = Math.max(1, account.evaluated);
    // A node may repeat a mistake with every message: the first time says it all.
    if (this.#findings.some((known) => known.rule === rule && known.message === message)) return;
    const finding: Finding = {
      rule,
      message,
      ...(trace.length > 0 && { trace: trace.map(({ node, boot, seq, at }) => ({ node, boot, seq, at })) }),
      ...(evidence && { evidence }),
      ...more,
    };
    if (this.#findings.filter((known) => known.rule === rule).length >= MAX_FINDINGS_PER_RULE) return this.#keepEarlier(finding);
    this.#findings.push(finding);
    this.#found(finding);
  }

  /** Keeps the earliest findings by time, even if a run is read node by node, so that live and later checks report the same ones. */
  #keepEarlier(finding: Finding): void {
    const [latest] = this.#findings.filter(({ rule }) => rule === finding.rule).sort((a, b) => violationTime(b) - violationTime(a));
    if (latest !== undefined && violationTime(finding) < violationTime(latest)) this.#findings[this.#findings.indexOf(latest)] = finding;
  }

  /** Records a gap in the trace: from now on no rule can get the verdict `valid`. */
  addBlindSpot(reason: string): void {
    this.#blindSpotCount += 1;
    if (this.#blindSpots.length < MAX_BLIND_SPOTS) this.#blindSpots.push(reason);
  }

  get hasBlindSpots(): boolean {
    return this.#blindSpotCount > 0;
  }

  result(): CheckerResult {
    for (const [rule, [first]] of this.#held)
      this.addBlindSpot(
        `the trace is declared to contain ${this.#inDoubt(rule).join(', ')} but has no such event; if none occurred, ${rule} is broken: ${first?.title}`,
      );
    this.#held.clear();
    const counts = Object.fromEntries(ruleNames.map((rule) => [rule, this.#accounts[rule].evaluated]));
    const violated = ruleNames.filter((rule) => this.#accounts[rule].violations > 0);
    const rules = ruleNames.map((rule) => [rule, { verdict: this.#verdictOf(rule), ...this.#accounts[rule] }] as const);
    const data: RaftSafetyData = {
      rules: Object.fromEntries(rules) as RaftSafetyData['rules'],
      blindSpots: this.#blindSpots,
      blindSpotCount: this.#blindSpotCount,
    };
    const shared = { findings: this.#findings, counts, data: data as unknown as JsonObject };
    const undecided = this.hasBlindSpots && { undecided: this.#blindSpotReason() };
    if (violated.length > 0) return { verdict: 'invalid', reason: `broken: ${violated.join(', ')}`, ...shared, ...undecided };
    if (this.hasBlindSpots) return { verdict: 'unknown', reason: this.#blindSpotReason(), ...shared };
    if (Object.values(counts).every((count) => count === 0))
      return { verdict: 'unknown', reason: 'the trace has no event that a rule checks', ...shared };
    return { verdict: 'valid', ...shared };
  }

  #verdictOf(rule: RuleName): Verdict {
    if (this.#accounts[rule].violations > 0) return 'invalid';
    return this.#accounts[rule].evaluated === 0 || this.hasBlindSpots ? 'unknown' : 'valid';
  }

  #blindSpotReason(): string {
    const more = this.#blindSpotCount - 1;
    return `${this.#blindSpots[0]}${more === 0 ? '' : `; and ${more} more such places`}`;
  }
}

/** The time of a violation: that of the last of the contradicting events. */
function violationTime({ trace = [] }: Finding): number {
  return Math.max(...trace.map(({ at = 0 }) => at));
}

function openAccounts(): Record<RuleName, RuleAccount> {
  return Object.fromEntries(ruleNames.map((rule) => [rule, { evaluated: 0, violations: 0 }])) as Record<RuleName, RuleAccount>;
}

/**
 * One entry of a log together with all entries before it. A log is represented by its last entry, not by an array. So remembering an old
 * log costs nothing, and truncating a log means going back to an ancestor. A snapshot stands for a log of which only the last entry is
 * known: its parent stays undefined until the log of some node shows it.
 */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly hash: string;
  /** Undefined if it is unknown, or forgotten. */
  parent: Entry | undefined;
  /** An ancestor far back (skew-binary jump pointers): any ancestor is found in O(log n) steps. */
  jump: Entry | undefined;
  /** The event that first contained the entry. */
  readonly location: TraceLocation | undefined;
  /** Another entry with the same index and term but a different hash. */
  readonly conflict: Entry | undefined;
}

/** A log without entries: the parent of every first entry. */
export const emptyLog: Entry = {
  index: 0,
  term: 0,
  hash: '0000000000000000',
  parent: undefined,
  jump: undefined,
  location: undefined,
  conflict: undefined,
};

/** Every entry that any node ever held. Equal prefixes are one object, even if several nodes hold them. */
export class LogChain {
  readonly #byIndex: (Entry[] | undefined)[] = [];
  /** Entries before this index are forgotten. */
  firstIndex = 1;
  count = 0;

  /** Appends these entries to the log `parent` and returns the new log. `event` is the trace event that contains them. */
  extendAll(parent: Entry, terms: readonly number[], hashes: readonly string[], event: TraceLocation): Entry {
    let last = parent;
    for (let i = 0; i < terms.length; i += 1) last = this.#add(last.index + 1, terms[i] ?? 0, hashes[i] ?? '', last, event);
    return last;
  }

  /** The log that a snapshot stands for. */
  endingIn({ index, term, hash }: SnapshotPosition, event: TraceLocation): Entry {
    return this.#add(index, term, hash, undefined, event);
  }

  /** Forgets all entries before `index`. Logs that contain them remain, with unknown ancestors. */
  forgetBefore(index: number): void {
    for (let at = this.firstIndex; at < index; at += 1) {
      const entries = this.#byIndex[at];
      if (entries === undefined) continue;
      this.count -= entries.length;
      for (const entry of entries) {
        entry.parent = undefined;
        entry.jump = undefined;
      }
      this.#byIndex[at] = undefined;
    }
    for (let at = index; at < this.#byIndex.length; at += 1)
      for (const entry of this.#byIndex[at] ?? []) {
        if (entry.parent !== undefined && entry.parent.index < index) entry.parent = undefined;
        if (entry.jump !== undefined && entry.jump.index < index) entry.jump = entry.parent;
      }
    this.firstIndex = Math.max(this.firstIndex, index);
  }

  /** The entry after `parent`, which is undefined while it is not known. Created if no node held it before. */
  #add(index: number, term: number, hash: string, parent: Entry | undefined, { node, boot, seq, at }: TraceLocation): Entry {
    let siblings = this.#byIndex[index];
    if (siblings === undefined) {
      siblings = [];
      this.#byIndex[index] = siblings;
    }
    let conflict: Entry | undefined;
    for (const entry of siblings) {
      if (entry.term !== term) continue;
      if (entry.hash === hash) {
        if (entry.parent === parent || parent === undefined) return entry;
        if (entry.parent === undefined) {
          entry.parent = parent;
          entry.jump = jumpOf(parent);
          return entry;
        }
      }
      conflict ??= entry;
    }
    const jump = parent === undefined ? undefined : jumpOf(parent);
    const entry: Entry = { index, term, hash, parent, jump, location: { node, boot, seq, at }, conflict };
    siblings.push(entry);
    this.count += 1;
    return entry;
  }
}

/** The last entry that a snapshot covers. */
export type SnapshotPosition = Pick<Entry, 'index' | 'term' | 'hash'>;

/** The entry of the log ending in `last` at `index`; undefined if the log is shorter, or if the entry is unknown. */
export function entryAt(last: Entry, index: number): Entry | undefined {
  if (index === last.index) return last;
  if (index < 0 || index > last.index) return undefined;
  let entry = last;
  while (entry.index > index) {
    const { jump, parent } = entry;
    const next: Entry | undefined = jump !== undefined && jump.index >= index ? jump : parent;
    if (next === undefined) return undefined;
    entry = next;
  }
  return entry;
}

/** Whether the log ending in `last` certainly does not contain this entry. If its own entry there is unknown, nothing is certain. */
export function lacks(last: Entry, entry: SnapshotPosition): boolean {
  if (entry.index > last.index) return true;
  const own = entryAt(last, entry.index);
  return own !== undefined && own.hash !== entry.hash;
}

/** The log without its entries from `fromIndex` on; undefined if what remains is unknown. */
export function cut(last: Entry, fromIndex: number): Entry | undefined {
  return fromIndex > last.index ? last : entryAt(last, Math.max(0, fromIndex - 1));
}

function jumpOf(parent: Entry): Entry {
  const { jump } = parent;
  const further = jump?.jump;
  if (jump !== undefined && further !== undefined && parent.index - jump.index === jump.index - further.index) return further;
  return parent;
}
