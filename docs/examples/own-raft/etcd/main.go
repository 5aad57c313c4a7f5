// A replicated store on etcd's raft library with bbolt. Only tracer.go concerns Faultline's Raft checks.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"../kv"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// Far more snapshots than in production, so that a short fault is enough for a follower to need one.
const snapshotEntries, trailingEntries = 50, 50

// server is one node. The library's ID of a node is its position in the list of members, from 1.
type server struct {
	options kv.Options
	disk    storage
	machine kv.Machine
	tracer  *tracer
	node    raft.Node
	memory  *raft.MemoryStorage
	voters  raftpb.ConfState

	appliedIndex, snapshotIndex uint64

	proposalCount atomic.Uint64
	waiting       sync.Map // A channel for the result of each open proposal, by its ID.
}

func main() {
	options := kv.ParseOptions()
	s := &server{options: options, machine: kv.NewRegisters(), memory: raft.NewMemoryStorage()}
	var id uint64
	for i, member := range options.Members {
		s.voters.Voters = append(s.voters.Voters, uint64(i+1))
		if member.Name == options.Node {
			id = uint64(i + 1)
		}
	}
	// Every node begins with the same snapshot, which holds the members and an empty state.
	first := raftpb.Snapshot{Data: s.machine.Snapshot(), Metadata: raftpb.SnapshotMetadata{ConfState: s.voters, Index: 1, Term: 1}}
	s.disk = openStorage(filepath.Join(options.Data, "raft.db"), first)
	replica := withBug(options.Bug, s)
	s.tracer = &tracer{storage: s.disk, machine: s.machine, emit: kv.OpenTrace(options)}
	s.disk = s.tracer

	state, entries, snapshot := s.disk.Load()
	log.Printf("FAULTLINE_SOMETIMES a node starts from a snapshot: %t", snapshot.Metadata.Index > 1)
	s.restore(snapshot)
	kv.Check(s.memory.SetHardState(state))
	kv.Check(s.memory.Append(entries))
	s.node = raft.RestartNode(&raft.Config{
		ID: id, Storage: s.memory, HeartbeatTick: 1, ElectionTick: 10, MaxSizePerMsg: math.MaxUint16, MaxInflightMsgs: 64,
		PreVote: true, CheckQuorum: true, DisableProposalForwarding: true,
	})
	go s.run(openTransport(options, s.node))
	kv.Serve(options.Client, replica, s.machine)
}

// run carries out what the library asks for, in the order that it requires: store, then send and apply.
func (s *server) run(peers transport) {
	ticks := time.Tick(50 * time.Millisecond)
	for {
		select {
		case <-ticks:
			s.node.Tick()
		case ready := <-s.node.Ready():
			s.disk.Save(ready.HardState, ready.Entries, ready.Snapshot)
			s.tracer.role(ready.SoftState)
			if !raft.IsEmptySnap(ready.Snapshot) {
				log.Print("FAULTLINE_SOMETIMES a follower installs a snapshot: true")
				s.restore(ready.Snapshot)
			}
			kv.Check(s.memory.Append(ready.Entries))
			peers.send(ready.Messages)
			for _, entry := range ready.CommittedEntries {
				s.apply(entry)
			}
			if s.appliedIndex >= s.snapshotIndex+snapshotEntries {
				s.takeSnapshot()
			}
			s.node.Advance()
		}
	}
}

func (s *server) restore(snapshot raftpb.Snapshot) {
	kv.Check(s.memory.ApplySnapshot(snapshot))
	kv.Check(s.machine.Restore(snapshot.Data))
	s.appliedIndex, s.snapshotIndex = snapshot.Metadata.Index, snapshot.Metadata.Index
	s.tracer.restored(s.appliedIndex)
}

func (s *server) apply(entry raftpb.Entry) {
	if entry.Index != s.appliedIndex+1 {
		log.Printf("FAULTLINE_ALWAYS entries are applied in order: false %d after %d", entry.Index, s.appliedIndex)
	}
	s.appliedIndex = entry.Index
	if len(entry.Data) == 0 { // The first entry of a new leader.
		return
	}
	var command kv.Command
	kv.Check(json.Unmarshal(entry.Data, &command))
	result := s.machine.Apply(entry.Index, command)
	s.tracer.applied(entry)
	if done, isOwn := s.waiting.LoadAndDelete(command.ID); isOwn {
		done.(chan kv.Result) <- result
	}
}

func (s *server) takeSnapshot() {
	s.snapshotIndex = s.appliedIndex
	s.disk.Compact(kv.Must(s.memory.CreateSnapshot(s.snapshotIndex, &s.voters, s.machine.Snapshot())))
	if err := s.memory.Compact(s.snapshotIndex - trailingEntries); err != raft.ErrCompacted {
		kv.Check(err)
	}
}

func (s *server) Submit(command kv.Command) kv.Result {
	if status := s.node.Status(); status.Lead == raft.None {
		return kv.Result{Error: "no-leader"}
	} else if status.Lead != status.ID {
		return kv.Result{Error: "not-leader", Hint: s.options.Members[status.Lead-1].Name}
	}
	command.ID = fmt.Sprint(s.options.Node, "/", s.options.Boot, "/", s.proposalCount.Add(1))
	done := make(chan kv.Result, 1)
	s.waiting.Store(command.ID, done)
	defer s.waiting.Delete(command.ID)
	limit, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if s.node.Propose(limit, kv.Must(json.Marshal(command))) == raft.ErrProposalDropped {
		return kv.Result{Error: "no-leader"}
	}
	select {
	case result := <-done:
		return result
	case <-limit.Done():
		// The entry may be in the log, and may still be committed.
		return kv.Result{Error: "leadership-lost"}
	}
}

func (s *server) Role() (string, uint64) {
	status := s.node.Status()
	return roleNames[status.RaftState], status.Term
}

var roleNames = map[raft.StateType]string{
	raft.StateLeader: "leader", raft.StateFollower: "follower", raft.StateCandidate: "candidate", raft.StatePreCandidate: "pre-candidate",
}
