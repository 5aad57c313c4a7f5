import type { About, Checker } from '../../src/core/index.ts';
import { StatisticsSession } from './session.ts';

const about: About = {
  property:
    'At least one operation succeeded. Operations are counted by outcome, for each kind of operation, in total and in each phase of the run.',
  broken: 'A run without a successful operation: there, `valid` results of other checkers prove nothing.',
  cannotSee:
    'Whether an answer is right: an operation that answers `ok` with nonsense counts as `ok`. Whether enough operations succeeded during faults is checked by `vacuity`.',
  from: "Jepsen's `checker/stats`, which also requires one `ok` for every kind of operation. This checker does not, because a short run may have no delete at all.",
};

export const statistics: Checker = {
  name: 'statistics',
  description: 'Operations happened: how many ended ok, fail and info, by kind and by phase.',
  about,
  open: () => new StatisticsSession(),
};
