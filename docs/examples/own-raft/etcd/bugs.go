package main

// Planted bugs, which show that the test can fail. A real server needs nothing of this file.

import (
	"encoding/json"
	"log"

	"../kv"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

func withBug(name string, s *server) kv.Replica {
	switch name {
	case "":
	case "vote-not-saved":
		s.disk = withoutVote{s.disk}
	case "snapshot-not-restored":
		s.machine = withoutRestore{s.machine}
	case "local-reads":
		return localReads{s}
	default:
		log.Fatalf("unknown bug %q", name)
	}
	return s
}

// withoutVote stores only the term and the commit index of a hard state.
type withoutVote struct{ storage }

func (w withoutVote) Save(state raftpb.HardState, entries []raftpb.Entry, snapshot raftpb.Snapshot) {
	state.Vote = raft.None
	w.storage.Save(state, entries, snapshot)
}

// withoutRestore keeps its old state when it is given a snapshot.
type withoutRestore struct{ kv.Machine }

func (withoutRestore) Restore([]byte) error { return nil }

// localReads answers reads from the node's own state, which may be stale.
type localReads struct{ *server }

func (l localReads) Submit(command kv.Command) kv.Result {
	if command.F != "read" {
		return l.server.Submit(command)
	}
	var state struct{ Values map[string]json.RawMessage }
	kv.Check(json.Unmarshal(l.machine.Snapshot(), &state))
	return kv.Result{Value: state.Values[command.Key]}
}
