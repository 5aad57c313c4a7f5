// A replicated store on hashicorp/raft with BoltDB. Only the call of traced concerns Faultline's Raft checks.
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"../kv"
	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb"
)

// parts is what an application gives to the library.
type parts struct {
	raft.FSM
	raft.LogStore
	raft.StableStore
	raft.SnapshotStore
}

func main() {
	fastPath := flag.Bool("heartbeatFastPath", false, "handle heartbeats outside the main loop, as the library does by default")
	options := kv.ParseOptions()
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(options.Node)
	config.LogLevel = "INFO"
	config.HeartbeatTimeout = 500 * time.Millisecond
	config.ElectionTimeout = 500 * time.Millisecond
	// Far more snapshots than in production, so that a short fault is enough for a follower to need one.
	config.SnapshotInterval = 200 * time.Millisecond
	config.SnapshotThreshold = 50
	config.TrailingLogs = 50

	var members raft.Configuration
	var ownAddress net.Addr
	for _, member := range options.Members {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(member.Name), Address: raft.ServerAddress(member.Address)})
		if member.Name == options.Node {
			ownAddress = kv.Must(net.ResolveTCPAddr("tcp", member.Address))
		}
	}
	var transport raft.Transport = kv.Must(raft.NewTCPTransport(options.Peer, ownAddress, 3, time.Second, os.Stderr))
	if !*fastPath {
		transport = withoutFastPath{transport}
	}

	machine := &fsm{Machine: kv.NewRegisters()}
	store := kv.Must(boltdb.NewBoltStore(filepath.Join(options.Data, "raft.db")))
	p := parts{machine, store, store, kv.Must(raft.NewFileSnapshotStore(options.Data, 2, os.Stderr))}
	p = withBug(options.Bug, p)
	p = traced(p, machine.Applied, kv.OpenTrace(options))

	if !kv.Must(raft.HasExistingState(p.LogStore, p.StableStore, p.SnapshotStore)) {
		kv.Check(raft.BootstrapCluster(config, p.LogStore, p.StableStore, p.SnapshotStore, transport, members))
	}
	node := kv.Must(raft.NewRaft(config, p.FSM, p.LogStore, p.StableStore, p.SnapshotStore, transport))
	machine.isStarted.Store(true)
	kv.Serve(options.Client, replica{node, options.Members}, machine.Machine)
}

// withoutFastPath leaves heartbeats to the library's main loop, which a transport may do. On the fast path they race with elections, and
// the stored term can decrease: see "hashicorp/raft" in findings/README.md.
type withoutFastPath struct{ raft.Transport }

func (withoutFastPath) SetHeartbeatHandler(func(raft.RPC)) {}

type replica struct {
	node    *raft.Raft
	members []kv.Member
}

func (r replica) Submit(command kv.Command) kv.Result {
	future := r.node.Apply(kv.Must(json.Marshal(command)), time.Second)
	switch future.Error() {
	case nil:
		return future.Response().(kv.Result)
	case raft.ErrNotLeader:
		for _, member := range r.members {
			if member.Address == string(r.node.Leader()) {
				return kv.Result{Error: "not-leader", Hint: member.Name}
			}
		}
		return kv.Result{Error: "no-leader"}
	default:
		// The entry may be in the log, and may still be committed.
		return kv.Result{Error: "leadership-lost"}
	}
}

// The library has no call that reads both at once. The role belongs to the term if the term is the same before and after.
func (r replica) Role() (string, uint64) {
	for {
		term := r.node.Stats()["term"]
		role := r.node.State()
		if r.node.Stats()["term"] == term {
			return strings.ToLower(role.String()), kv.Must(strconv.ParseUint(term, 10, 64))
		}
	}
}

// fsm adapts the state machine to the library.
type fsm struct {
	kv.Machine
	isStarted atomic.Bool
}

func (f *fsm) Apply(entry *raft.Log) any {
	var command kv.Command
	kv.Check(json.Unmarshal(entry.Data, &command))
	return f.Machine.Apply(entry.Index, command)
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	return snapshot(f.Machine.Snapshot()), nil
}

func (f *fsm) Restore(source io.ReadCloser) error {
	log.Printf("FAULTLINE_SOMETIMES a node starts from a snapshot: %t", !f.isStarted.Load())
	log.Printf("FAULTLINE_SOMETIMES a follower installs a snapshot: %t", f.isStarted.Load())
	data, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	return f.Machine.Restore(data)
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}
