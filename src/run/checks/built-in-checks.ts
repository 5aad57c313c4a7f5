/**
 * The checks that every run gets, whatever its plan names: whether the nodes served, whether one crashed, whether what they say about
 * themselves is true, and whether anything was tested.
 */

import type { About, Checker } from '../../core/index.ts';

/** A checker that belongs to every run, in addition to those of its plan. It cannot be named in a plan or left out of a run. */
export interface BuiltInCheck extends Pick<Checker, 'findingNames'> {
  readonly name: string;
  readonly description: string;
  readonly about: About;
}

export const builtInChecks: readonly BuiltInCheck[] = [
  {
    name: 'vacuity',
    description: 'The run has met its goals: the faults reached their targets, and operations succeeded meanwhile.',
    about: {
      property:
        'Every [required goal](../concepts.md) has evidence, for example that the faults became active, and that enough operations succeeded meanwhile.',
      broken: 'A run that proves nothing is never a pass: the verdict is `unknown`, with the open goals, and the run is inconclusive.',
      cannotSee:
        'Whether a fault came at the moment that matters. What the options have ruled out is not required. Where service was impossible in theory (too many disks lost for a majority), fewer operations are required.',
      from: "Passes that were none: partitions that cut nothing (Maelstrom), valid results without one successful operation, faults that were reported and never made (both openraft); etcd's robustness tests, which ask for a least rate of requests.",
    },
  },
  {
    name: 'liveness',
    findingNames: {
      rules: [
        'core-restless',
        'core-stuck',
        'no-convergence',
        'no-answer',
        'did-not-come-back',
        'no-recovery',
        'task-unanswered',
        'task-failed',
      ],
      anomalies: ['liveness violated'],
    },
    description: 'After the heal, all nodes converge and answer; in the majority phase, a majority serves without the other nodes.',
    about: {
      property:
        'After every fault has ended and every stopped node was started again, the nodes become ready, satisfy `converged` within a bound, and serve clients. In a majority phase, a majority must serve without the other nodes, twice, and must not keep replacing its leader.',
      broken:
        'A node that was killed and never becomes ready again, no leader, nodes that stay apart, a node that is up and answers nothing, a majority that does not serve, a task in `overlapping-tasks` that a healthy cluster never answers, a task that keeps failing after the recovery.',
      cannotSee:
        "What happens after the bounds. Real processes get [extra time](../concepts.md) to restart and converge; if they need it, the report says `slow`. Time in which the harness stood still does not count. A finding is inconclusive if the run was [starved](../concepts.md#starved-runs) after its load, or if it rests on an exception in a module's `status`. Without final reads, a node that stops answering clients is at most inconclusive.",
      from: "TigerBeetle's VOPR, which heals a core only and asks it to converge: a livelock under a lasting one-way partition does not show where every fault ends.",
    },
  },
  {
    name: 'crashes',
    findingNames: { rules: ['node-died', 'died-in-stop', 'process-died', 'log-pattern', 'sanitizer-report'] },
    description: 'No node ends by itself, crashes while it stops or below a supervisor, or logs a fatal line.',
    about: {
      property:
        "No node ends unless the harness ended it, and [none of its processes crashes](../guides/your-system.md#logs), even during an orderly stop. No log has the report of a race detector or a sanitizer, or a line that matches one of the system's `logPatterns`.",
      broken:
        'A crash. The finding has the exit code or signal, the error from the log of that start with the lines around it, and the last faults that changed its files.',
      cannotSee:
        'A node that found its disk damaged and refused to go on, or that ended after a fault had made a disk call fail, is no crash: that is what it must do. Nor is an exit that `restart` or [the rules for applications](../guides/applications.md#rules-for-every-application) allow. Panics and stack traces that their process survives are no violation unless a pattern matches them, and [`logPatterns`](module.md#roles-traces-and-logs) excuses some lines that match. A process that hangs is left to `liveness`.',
      from: "Jepsen's log-file-pattern checkers, which look for panics in the logs.",
    },
  },
  {
    name: 'trace',
    findingNames: { rules: ['false-send', 'false-persist'] },
    description: 'What nodes say about themselves is true, as far as their messages and files show it.',
    about: {
      property:
        'Each message that a proxy got from a node is in the trace of that node, and no traced field differs. Each record that the trace calls durable is in the file of the node after the run, in order.',
      broken:
        'The finding has the two facts that contradict each other. It does not say that the node broke a rule of its protocol, but checkers that read the trace, like `raft-safety`, then prove nothing about this run.',
      cannotSee:
        'Whatever else a node reports, such as its role or what it applied. Messages are compared only between real processes that use the frames of `src/runtime` without TLS; in the simulated world some seeds compare the files of one node. Damaged disks are left out. If nothing could be compared, the run does not have this checker.',
      from: 'Trace validation, as in the work on CCF (NSDI 2025), which checks what a program logs about itself: it is worth as much as the log.',
    },
  },
  {
    name: 'assertions',
    findingNames: { rules: ['assertion-failed'] },
    description: 'No node finds one of its own `always` assertions false.',
    about: {
      property: 'Every `always` assertion that a node writes in its trace or its log has a true condition.',
      broken: "The finding has the assertion's name, the node, the place in the trace or log, and the details that the node gave.",
      cannotSee:
        'Assertions in code that never ran: `sometimes` assertions show what a campaign reaches. The logs of real processes are read when the run has ended. A run without assertions does not have this checker.',
      from: "Antithesis's always and sometimes assertions.",
    },
  },
];
