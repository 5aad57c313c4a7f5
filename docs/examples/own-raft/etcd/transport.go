package main

import (
	"context"
	"encoding/gob"
	"net"
	"time"

	"../kv"
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// transport sends messages over one TCP connection to each peer. It may lose them, which Raft tolerates.
type transport struct {
	node   raft.Node
	queues map[uint64]chan raftpb.Message
}

func openTransport(options kv.Options, node raft.Node) transport {
	t := transport{node, map[uint64]chan raftpb.Message{}}
	for i, member := range options.Members {
		queue := make(chan raftpb.Message, 256)
		t.queues[uint64(i+1)] = queue
		go t.deliver(member.Address, queue)
	}
	listener := kv.Must(net.Listen("tcp", options.Peer))
	go func() {
		for {
			go t.receive(kv.Must(listener.Accept()))
		}
	}()
	return t
}

func (t transport) send(messages []raftpb.Message) {
	for _, message := range messages {
		select {
		case t.queues[message.To] <- message:
		default:
			t.report(message, false)
		}
	}
}

func (t transport) deliver(address string, queue chan raftpb.Message) {
	for message := range queue {
		if connection, err := net.DialTimeout("tcp", address, time.Second); err == nil {
			for encoder := gob.NewEncoder(connection); ; message = <-queue {
				connection.SetWriteDeadline(time.Now().Add(time.Second))
				if encoder.Encode(message) != nil {
					break
				}
				t.report(message, true)
			}
			connection.Close()
		}
		t.report(message, false)
	}
}

// A leader sends nothing more to a follower until it knows what became of its snapshot.
func (t transport) report(message raftpb.Message, isSent bool) {
	if !isSent {
		t.node.ReportUnreachable(message.To)
	}
	if message.Type == raftpb.MsgSnap && isSent {
		t.node.ReportSnapshot(message.To, raft.SnapshotFinish)
	} else if message.Type == raftpb.MsgSnap {
		t.node.ReportSnapshot(message.To, raft.SnapshotFailure)
	}
}

func (t transport) receive(connection net.Conn) {
	defer connection.Close()
	decoder := gob.NewDecoder(connection)
	for {
		var message raftpb.Message
		if decoder.Decode(&message) != nil {
			return
		}
		t.node.Step(context.Background(), message)
	}
}
