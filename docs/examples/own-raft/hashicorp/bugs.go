package main

// Planted bugs, which show that the test can fail. A real server needs nothing of this file.

import (
	"log"
	"time"

	"../kv"
	"github.com/hashicorp/raft"
)

func withBug(name string, p parts) parts {
	switch name {
	case "":
	case "term-in-memory":
		p.StableStore = raft.NewInmemStore()
	case "late-log-writes":
		p.LogStore = newLateLog(p.LogStore)
	case "snapshot-not-copied":
		p.FSM = lazySnapshots{p.FSM}
	default:
		log.Fatalf("unknown bug %q", name)
	}
	return p
}

// lateLog confirms a change once it is in memory, and writes it to the disk a second later.
type lateLog struct {
	*raft.InmemStore
	disk raft.LogStore
	due  chan lateWrite
}

type lateWrite struct {
	at    time.Time
	write func() error
}

func newLateLog(disk raft.LogStore) lateLog {
	l := lateLog{raft.NewInmemStore(), disk, make(chan lateWrite, 10000)}
	for index := kv.Must(disk.FirstIndex()); index <= kv.Must(disk.LastIndex()); index++ {
		if entry := new(raft.Log); disk.GetLog(index, entry) == nil {
			kv.Check(l.InmemStore.StoreLog(entry))
		}
	}
	go func() {
		for next := range l.due {
			time.Sleep(time.Until(next.at))
			kv.Check(next.write())
		}
	}()
	return l
}

func (l lateLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l lateLog) StoreLogs(logs []*raft.Log) error {
	l.due <- lateWrite{time.Now().Add(time.Second), func() error { return l.disk.StoreLogs(logs) }}
	return l.InmemStore.StoreLogs(logs)
}

func (l lateLog) DeleteRange(from, to uint64) error {
	l.due <- lateWrite{time.Now().Add(time.Second), func() error { return l.disk.DeleteRange(from, to) }}
	return l.InmemStore.DeleteRange(from, to)
}

// lazySnapshots reads the state when a snapshot is written, not when it is taken, so the snapshot is newer than its index.
type lazySnapshots struct{ raft.FSM }

func (l lazySnapshots) Snapshot() (raft.FSMSnapshot, error) { return l, nil }

func (l lazySnapshots) Persist(sink raft.SnapshotSink) error {
	time.Sleep(300 * time.Millisecond) // As on a slow disk.
	return kv.Must(l.FSM.Snapshot()).Persist(sink)
}

func (lazySnapshots) Release() {}
