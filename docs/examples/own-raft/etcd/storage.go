package main

import (
	"encoding/binary"

	"../kv"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// storage is the durable state of a node. Each call is atomic, and returns when its change is on the disk.
type storage interface {
	// Load returns the newest snapshot and the entries after it.
	Load() (raftpb.HardState, []raftpb.Entry, raftpb.Snapshot)
	// Save stores a Ready, in which each part may be empty. A snapshot replaces the whole log, and entries replace it from their index.
	Save(raftpb.HardState, []raftpb.Entry, raftpb.Snapshot)
	// Compact stores the node's own snapshot, and deletes the entries that it covers.
	Compact(raftpb.Snapshot)
}

type boltStorage struct{ db *bolt.DB }

var logBucket, metaBucket, stateKey, snapshotKey = []byte("log"), []byte("meta"), []byte("state"), []byte("snapshot")

// A new file gets the snapshot first.
func openStorage(path string, first raftpb.Snapshot) storage {
	s := boltStorage{kv.Must(bolt.Open(path, 0o600, nil))}
	s.update(func(_, meta *bolt.Bucket) {
		if meta.Get(snapshotKey) == nil {
			state := raftpb.HardState{Term: first.Metadata.Term, Commit: first.Metadata.Index}
			kv.Check(meta.Put(stateKey, kv.Must(state.Marshal())))
			kv.Check(meta.Put(snapshotKey, kv.Must(first.Marshal())))
		}
	})
	return s
}

func (s boltStorage) Load() (state raftpb.HardState, entries []raftpb.Entry, snapshot raftpb.Snapshot) {
	s.update(func(log, meta *bolt.Bucket) {
		kv.Check(state.Unmarshal(meta.Get(stateKey)))
		kv.Check(snapshot.Unmarshal(meta.Get(snapshotKey)))
		kv.Check(log.ForEach(func(_, value []byte) error {
			entries = append(entries, raftpb.Entry{})
			return entries[len(entries)-1].Unmarshal(value)
		}))
	})
	return state, entries, snapshot
}

func (s boltStorage) Save(state raftpb.HardState, entries []raftpb.Entry, snapshot raftpb.Snapshot) {
	if raft.IsEmptyHardState(state) && len(entries) == 0 && raft.IsEmptySnap(snapshot) {
		return
	}
	s.update(func(log, meta *bolt.Bucket) {
		if !raft.IsEmptyHardState(state) {
			kv.Check(meta.Put(stateKey, kv.Must(state.Marshal())))
		}
		if !raft.IsEmptySnap(snapshot) {
			kv.Check(meta.Put(snapshotKey, kv.Must(snapshot.Marshal())))
			deleteRange(log, 0, lastPossibleIndex)
		}
		if len(entries) > 0 {
			deleteRange(log, entries[0].Index, lastPossibleIndex)
		}
		for _, entry := range entries {
			kv.Check(log.Put(keyOf(entry.Index), kv.Must(entry.Marshal())))
		}
	})
}

func (s boltStorage) Compact(snapshot raftpb.Snapshot) {
	s.update(func(log, meta *bolt.Bucket) {
		kv.Check(meta.Put(snapshotKey, kv.Must(snapshot.Marshal())))
		deleteRange(log, 0, snapshot.Metadata.Index)
	})
}

func (s boltStorage) update(change func(log, meta *bolt.Bucket)) {
	kv.Check(s.db.Update(func(tx *bolt.Tx) error {
		change(kv.Must(tx.CreateBucketIfNotExists(logBucket)), kv.Must(tx.CreateBucketIfNotExists(metaBucket)))
		return nil
	}))
}

const lastPossibleIndex = ^uint64(0)

// The keys are collected first, because a cursor may skip keys after a deletion.
func deleteRange(log *bolt.Bucket, from, to uint64) {
	var indexes []uint64
	cursor := log.Cursor()
	for key, _ := cursor.Seek(keyOf(from)); key != nil && binary.BigEndian.Uint64(key) <= to; key, _ = cursor.Next() {
		indexes = append(indexes, binary.BigEndian.Uint64(key))
	}
	for _, index := range indexes {
		kv.Check(log.Delete(keyOf(index)))
	}
}

func keyOf(index uint64) []byte {
	return binary.BigEndian.AppendUint64(nil, index)
}
