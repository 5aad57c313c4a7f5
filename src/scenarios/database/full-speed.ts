import type { FullScenario, ServiceView } from '../../system/index.ts';

/** The bounds keep the history small enough for its checkers. Races of transactions need several of them on the same keys, and are rarer. */
const BOUNDS = {
  ofTransactions: { ms: 10_000, operationsMax: 30_000 },
  ofOthers: { ms: 1500, operationsMax: 1500 },
} as const;
const OPERATIONS_MIN = 200;

export const fullSpeed: FullScenario<ServiceView> = {
  name: 'full-speed',
  description: 'For a few seconds without a fault, each client sends its next operation as soon as the last one has ended. Shows races.',
  situation: 'several clients complete hundreds of operations without a pause',
  uses: [],
  unavailable: (_service, view) => (view.allowsFullSpeed ? undefined : 'For a phase at full speed, give no `rate`'),
  *run(_service, context) {
    const { workload, load } = context.view.plan;
    const { ms, operationsMax } = workload.consistency === undefined ? BOUNDS.ofOthers : BOUNDS.ofTransactions;
    const okCount = yield* context.atFullSpeed(ms, operationsMax);
    if (okCount === 0) yield* context.giveUp('no operation succeeded');
    if (load.concurrency === 1) return 'a single client races with nobody';
    return okCount >= OPERATIONS_MIN || `only ${okCount} of ${OPERATIONS_MIN} operations succeeded in time`;
  },
};
