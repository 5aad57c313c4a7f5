// Package kv is what both examples have in common: a replicated map of registers, its HTTP interface, and the command line.
package kv

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"sync"
)

// Command is the payload of a log entry. Reads go through the log too, which makes them linearizable.
type Command struct {
	F        string          `json:"f"` // read, write or cas
	Key      string          `json:"key"`
	Value    json.RawMessage `json:"value,omitempty"`
	Expected json.RawMessage `json:"expected,omitempty"`
	ID       string          `json:"id,omitempty"` // Lets a node recognize its own proposals.
}

// Result is the response to a client. Error is one of Faultline's error codes, or empty.
type Result struct {
	Value json.RawMessage `json:"value"`
	Error string          `json:"error,omitempty"`
	Hint  string          `json:"hint,omitempty"` // The leader, if Error is not-leader.
}

// Machine is the state machine.
type Machine interface {
	Apply(index uint64, command Command) Result
	Snapshot() []byte
	Restore(snapshot []byte) error
	// Applied returns the index of the last command, and a hash of the state after it.
	Applied() (index uint64, hash string)
}

// Registers is a Machine that is safe for concurrent use.
type Registers struct {
	mutex sync.Mutex
	state state
}

type state struct {
	Index  uint64
	Values map[string]json.RawMessage
}

func NewRegisters() *Registers {
	return &Registers{state: state{Values: map[string]json.RawMessage{}}}
}

func (r *Registers) Apply(index uint64, command Command) Result {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.state.Index = index
	present, isSet := r.state.Values[command.Key]
	if !isSet {
		present = json.RawMessage("null")
	}
	if command.F == "read" {
		return Result{Value: present}
	}
	if command.F == "cas" && string(present) != string(command.Expected) {
		return Result{Value: present, Error: "precondition-failed"}
	}
	r.state.Values[command.Key] = command.Value
	return Result{}
}

func (r *Registers) Snapshot() []byte {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return Must(json.Marshal(r.state))
}

func (r *Registers) Restore(snapshot []byte) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.state = state{}
	return json.Unmarshal(snapshot, &r.state)
}

func (r *Registers) Applied() (uint64, string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	// Marshal sorts the keys, so equal states have equal hashes.
	return r.state.Index, fmt.Sprintf("%08x", crc32.ChecksumIEEE(Must(json.Marshal(r.state.Values))))
}
