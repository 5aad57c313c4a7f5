/** The rules for streams of changes, the worst first. */
export const watchRules = {
  'conflicting-revision': {
    holds: 'All writes, watches and snapshots agree on the change at a revision.',
    anomaly: 'inconsistent revisions',
    title: 'two changes had the same revision',
    why: 'Watchers see different histories, or one change has replaced another.',
  },
  'revision-decreased': {
    holds: 'A write gets a higher revision than any that a client had seen before the write began.',
    title: 'a later write got a lower revision',
    why: 'A watcher that resumes after the higher revision never gets this write.',
  },
  'missed-event': {
    holds: 'A watch returns the changes from its revision on without leaving one out.',
    title: 'a watch skipped a change',
    why: 'A cache that follows the watch stays wrong, and nothing tells it so.',
  },
  'nonmonotonic-watch': {
    holds: 'The revisions of a watch increase, and none is below the one at which it begins.',
    title: 'a watch repeated an event or went back in time',
    why: 'A watcher would apply a change twice, or replace a value by an older one.',
  },
  'duplicate-event': {
    holds: 'A put has one revision.',
    anomaly: 'duplicate',
    title: 'a put had two revisions',
    why: 'The system applied it twice.',
  },
  'unexpected-event': {
    holds: 'Each event comes from a write of its own, which did not fail, and has a key that its watch asked for.',
    title: 'an event was never written',
    why: 'The system invented a change, or applied one that it had refused.',
  },
  'wrong-snapshot': {
    holds: 'A snapshot has the last change of each key up to its revision, once.',
    title: 'a snapshot differed from the changes up to its revision',
    why: 'A watcher that resumes from the snapshot never learns of the difference.',
  },
  'lost-history': {
    holds: 'A change can be watched until a client asks for its compaction, or the system reports an automatic one.',
    title: 'changes were gone without a compaction',
    why: 'A watcher cannot resume, although its revision was to be kept.',
  },
} as const;
