/** The reference Raft, whose nodes get the bug `stale-read` when they start after FAULTLINE_BUG_FROM_MS. The default faults restart them often. */
import { raft } from '../dist/nodes/raft/system.js';

const fromMs = Number(process.env.FAULTLINE_BUG_FROM_MS);
const withBugAt = (nowMs, launch) => (nowMs < fromMs ? launch : { ...launch, variant: 'stale-read' });

export default {
  ...raft,
  name: 'late-bug',
  launch: (launch) => raft.launch(withBugAt(performance.now(), launch)),
  simulate: (launch) => raft.simulate(withBugAt(launch.ports.trueNow(), launch)),
};
