import { type About, type Checker, worldNamed } from '../../src/core/index.ts';
import { declarationWords } from './declaration.ts';
import { problemIn } from './event-schema.ts';
import { raftRules } from './rule-names.ts';
import { RaftSafetySession } from './session.ts';
import { restartGuarantees } from './status-check.ts';
import { readEvent, traceWords } from './trace.ts';

const about: About = {
  property:
    "The nodes of a Raft cluster keep the five promises of the paper's Figure 3 (Election Safety, Leader Append-Only, Log Matching, Leader Completeness, State Machine Safety) and the rules that these depend on: votes and entries are durable before another node learns of them, a restart recovers them, commits follow the rules, terms and indexes never decrease, only committed entries are applied, no write takes effect twice, and no read is served without confirmation.",
  broken: 'Two trace events that contradict each other, often long before a client could notice.',
  cannotSee:
    'Liveness, and on real processes whether a read index was new enough. The checker relies on what the nodes report: statuses, storage events or a full trace. A rule whose events a system does not report is not evaluated. In the reference nodes, sent messages and durable records are written by the runtime; other events may be wrong. Some rules are looser for [other implementations](../guides/raft.md). If the trace has a gap, the verdict is `unknown`, unless the other events prove a violation.',
  from: "Ongaro and Ousterhout, \"In Search of an Understandable Consensus Algorithm\" (2014); the invariants of etcd-io/raft's Traceetcdraft.tla and CCF's trace validation (NSDI 2025); LogCabin's Invariants class.",
};

/**
 * Events of one node are ordered by (boot, seq). On real processes no order between nodes is assumed, so the result does not depend on the
 * order in which their events arrive. In the simulation all nodes share one clock. There, some rules also compare `at` between nodes, and
 * find all that they can only if events arrive in order of time.
 */
export const raftSafety: Checker = {
  name: 'raft-safety',
  reportsEarly: true,
  impliesDurability: true,
  description: 'The nodes keep what Raft promises: one leader a term, matching logs, legal commits, durable votes and entries.',
  about,
  rules: raftRules,
  words: traceWords,
  open: ({ plan, traced, traceContains = [], found }) =>
    new RaftSafetySession({
      traced,
      traceContains,
      found,
      hasOneClock: worldNamed(plan.world).oneClock,
      canReadTraces: worldNamed(plan.world).startsNodes,
      memoryBytes: plan.limits.checkerMemoryBytes,
      restarts: () => restartGuarantees(plan),
    }),
  traceFormat: {
    declarations: declarationWords,
    problemIn: (event) => (typeof readEvent(event) === 'string' ? problemIn(event) : undefined),
    open: (context) => new RaftSafetySession({ ...context, traced: true, hasOneClock: false }),
  },
};
