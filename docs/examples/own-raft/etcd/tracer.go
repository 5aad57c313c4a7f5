package main

import (
	"fmt"
	"hash/crc32"

	"../kv"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

type fields = map[string]any

// tracer wraps the storage, and writes the storage events of raft-safety. The server also tells it about roles and the state machine.
type tracer struct {
	storage
	machine kv.Machine
	emit    func(event string, f fields)
	stored  raftpb.HardState
}

func (t *tracer) Load() (raftpb.HardState, []raftpb.Entry, raftpb.Snapshot) {
	state, entries, snapshot := t.storage.Load()
	t.stored = state
	t.emit("store-open", fields{"term": state.Term, "votedFor": voteOf(state), "entries": describe(entries...), "snapshot": endOf(snapshot)})
	return state, entries, snapshot
}

func (t *tracer) Save(state raftpb.HardState, entries []raftpb.Entry, snapshot raftpb.Snapshot) {
	if !raft.IsEmptySnap(snapshot) {
		t.emit("store-snapshot", endOf(snapshot))
		t.emit("store-delete", fields{"fromIndex": 1})
	}
	t.storage.Save(state, entries, snapshot)
	if !raft.IsEmptyHardState(state) && (state.Term != t.stored.Term || state.Vote != t.stored.Vote) {
		t.stored = state
		t.emit("store-term", fields{"term": state.Term, "votedFor": voteOf(state)})
	}
	if len(entries) > 0 {
		t.emit("store-entries", fields{"entries": describe(entries...)})
	}
}

func (t *tracer) Compact(snapshot raftpb.Snapshot) {
	t.emit("store-snapshot", endOf(snapshot))
	t.emit("store-delete", fields{"fromIndex": 1, "toIndex": snapshot.Metadata.Index})
	t.storage.Compact(snapshot)
}

// role is called after Save, so the stored term is that of the same Ready.
func (t *tracer) role(changed *raft.SoftState) {
	if changed != nil {
		t.emit("role", fields{"term": t.stored.Term, "role": roleNames[changed.RaftState]})
	}
}

func (t *tracer) applied(entry raftpb.Entry) {
	f := describe(entry)[0]
	_, f["stateHash"] = t.machine.Applied()
	t.emit("state-apply", f)
}

func (t *tracer) restored(index uint64) {
	_, hash := t.machine.Applied()
	t.emit("state-restore", fields{"index": index, "stateHash": hash})
}

func voteOf(state raftpb.HardState) any {
	if state.Vote == raft.None {
		return nil
	}
	return fmt.Sprint(state.Vote)
}

func endOf(snapshot raftpb.Snapshot) fields {
	return fields{"index": snapshot.Metadata.Index, "term": snapshot.Metadata.Term}
}

func describe(entries ...raftpb.Entry) (described []fields) {
	for _, entry := range entries {
		described = append(described, fields{"index": entry.Index, "term": entry.Term, "digest": fmt.Sprint(crc32.ChecksumIEEE(entry.Data))})
	}
	return described
}
