package main

import (
	"fmt"
	"hash/crc32"
	"io"

	"../kv"
	"github.com/hashicorp/raft"
)

type fields = map[string]any

// tracer wraps everything that the library stores or applies, and writes the storage events of raft-safety.
type tracer struct {
	parts
	applied func() (index uint64, stateHash string)
	emit    func(event string, f fields)
}

func traced(p parts, applied func() (uint64, string), emit func(string, fields)) parts {
	t := tracer{p, applied, emit}
	term, _ := p.GetUint64([]byte("CurrentTerm"))
	open := fields{"term": term, "votedFor": nil, "snapshot": nil}
	if voteTerm, _ := p.GetUint64([]byte("LastVoteTerm")); voteTerm == term {
		candidate, _ := p.Get([]byte("LastVoteCand"))
		open["votedFor"] = string(candidate)
	}
	if all := kv.Must(p.List()); len(all) > 0 {
		open["snapshot"] = fields{"index": all[0].Index, "term": all[0].Term}
	}
	var logs []*raft.Log
	for index := kv.Must(p.FirstIndex()); index <= kv.Must(p.LastIndex()); index++ {
		if entry := new(raft.Log); p.GetLog(index, entry) == nil {
			logs = append(logs, entry)
		}
	}
	open["entries"] = describe(logs...)
	emit("store-open", open)
	return parts{t, t, t, t}
}

func (t tracer) SetUint64(key []byte, value uint64) error {
	return t.after(t.parts.SetUint64(key, value), string(key) == "CurrentTerm", "store-term", fields{"term": value})
}

func (t tracer) Set(key, value []byte) error {
	term, _ := t.GetUint64([]byte("LastVoteTerm"))
	return t.after(t.parts.Set(key, value), string(key) == "LastVoteCand", "store-term", fields{"term": term, "votedFor": string(value)})
}

func (t tracer) StoreLog(entry *raft.Log) error { return t.StoreLogs([]*raft.Log{entry}) }

func (t tracer) StoreLogs(logs []*raft.Log) error {
	return t.after(t.parts.StoreLogs(logs), true, "store-entries", fields{"entries": describe(logs...)})
}

func (t tracer) DeleteRange(from, to uint64) error {
	t.emit("store-delete", fields{"fromIndex": from, "toIndex": to})
	return t.parts.DeleteRange(from, to)
}

func (t tracer) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, via raft.Transport) (raft.SnapshotSink, error) {
	t.emit("store-snapshot", fields{"index": index, "term": term})
	return t.parts.Create(v, index, term, c, at, via)
}

func (t tracer) Apply(entry *raft.Log) any {
	result, f := t.parts.Apply(entry), describe(entry)[0]
	_, f["stateHash"] = t.applied()
	t.emit("state-apply", f)
	return result
}

func (t tracer) Restore(source io.ReadCloser) error {
	err := t.parts.Restore(source)
	index, hash := t.applied()
	return t.after(err, true, "state-restore", fields{"index": index, "stateHash": hash})
}

// after writes the event of a call that has succeeded.
func (t tracer) after(err error, isTraced bool, event string, f fields) error {
	if err == nil && isTraced {
		t.emit(event, f)
	}
	return err
}

func describe(logs ...*raft.Log) (entries []fields) {
	for _, entry := range logs {
		entries = append(entries, fields{"index": entry.Index, "term": entry.Term, "digest": fmt.Sprint(crc32.ChecksumIEEE(entry.Data))})
	}
	return entries
}
