import { defineSystem } from 'faultline/system';
import { commonFields } from '../kv/fields.mjs';

export default defineSystem({
  name: 'hashicorp-raft',
  description: 'A store of registers on hashicorp/raft.',
  ...commonFields(import.meta.url),
  config: { heartbeatFastPath: false },

  // tracer.go writes every storage event.
  traced: true,
  traceContains: ['storage'],
  checkers: ['raft-safety'],
  sometimes: ['a follower installs a snapshot', 'a node starts from a snapshot'],

  variants: [
    { name: 'term-in-memory', description: 'The stable store is in memory, so a restart loses the term and the vote.' },
    { name: 'late-log-writes', description: 'Entries are confirmed a second before they are on the disk.' },
    { name: 'snapshot-not-copied', description: 'A snapshot contains commands that were applied after its index.' },
  ],
});
