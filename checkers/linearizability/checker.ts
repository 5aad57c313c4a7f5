import type { About, Checker } from '../../src/core/index.ts';
import { LinearizabilitySession } from './session.ts';

const about: About = {
  property:
    'Every operation seems to take effect at one moment between its call and its answer, so all answers together are possible for a single client too. The checker compares the history of the clients, key by key, with the sequential model of the workload.',
  broken: 'A stale read, a lost write, a write applied twice, a value that nobody wrote.',
  cannotSee:
    'Errors that no client observed, such as a lost write of a key that was never read again. Anomalies between keys that its model checks separately. A key with many concurrent clients and many unknown outcomes can exceed the budget; its verdict is then `unknown`, with the reason.',
  from: 'Herlihy and Wing, "Linearizability" (1990); Wing and Gong (1993) and Lowe (2017) for the search; Gibbons and Korach (1997) for histories in which every value is written once.',
};

export const linearizability: Checker = {
  name: 'linearizability',
  description: 'Every operation takes effect at one moment between its call and its answer, as the model says.',
  about,
  findingNames: { rules: ['not-linearizable'] },
  open: (context) => new LinearizabilitySession(context),
};
