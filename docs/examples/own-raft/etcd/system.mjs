import { defineSystem } from 'faultline/system';
import { commonFields } from '../kv/fields.mjs';

export default defineSystem({
  name: 'etcd-raft',
  description: "A store of registers on etcd's raft library.",
  ...commonFields(import.meta.url),

  // tracer.go writes every storage event.
  traced: true,
  traceContains: ['storage'],
  checkers: ['raft-safety'],
  sometimes: ['a follower installs a snapshot', 'a node starts from a snapshot'],

  variants: [
    { name: 'vote-not-saved', description: 'The vote is left out of the stored hard state.' },
    { name: 'snapshot-not-restored', description: 'A snapshot is stored, but not loaded into the state machine.' },
    { name: 'local-reads', description: 'Nodes answer reads from their own state, which may be stale.' },
  ],
});
