package kv

import (
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"strings"
)

// Options are the flags that system.mjs passes to a node.
type Options struct {
	Node, Data, Trace, Client, Peer, Bug string
	Boot                                 int
	Members                              []Member // The same list on every node.
}

type Member struct{ Name, Address string }

func ParseOptions() Options {
	var o Options
	flag.StringVar(&o.Node, "node", "", "name of this node")
	flag.IntVar(&o.Boot, "boot", 1, "number of this start")
	flag.StringVar(&o.Data, "data", "", "data folder")
	flag.StringVar(&o.Trace, "trace", "", "trace file")
	flag.StringVar(&o.Client, "client", "", "address on which to listen for clients")
	flag.StringVar(&o.Peer, "peer", "", "address on which to listen for peers")
	flag.StringVar(&o.Bug, "bug", "", "a planted bug of bugs.go")
	flag.Func("member", "NAME=ADDRESS, once for each node", func(text string) error {
		name, address, _ := strings.Cut(text, "=")
		o.Members = append(o.Members, Member{name, address})
		return nil
	})
	flag.Parse()
	return o
}

// Replica is a node of either library.
type Replica interface {
	// Submit returns once the command is applied, or has failed.
	Submit(Command) Result
	// Role returns a role, and the term in which the node had it.
	Role() (role string, term uint64)
}

// Serve answers POST /command and GET /status. It does not return.
func Serve(address string, replica Replica, machine Machine) {
	http.HandleFunc("/command", func(w http.ResponseWriter, request *http.Request) {
		var command Command
		if err := json.NewDecoder(request.Body).Decode(&command); err != nil {
			json.NewEncoder(w).Encode(Result{Error: "bad-request"})
			return
		}
		json.NewEncoder(w).Encode(replica.Submit(command))
	})
	http.HandleFunc("/status", func(w http.ResponseWriter, _ *http.Request) {
		role, term := replica.Role()
		index, hash := machine.Applied()
		json.NewEncoder(w).Encode(map[string]any{"role": role, "term": term, "index": index, "hash": hash})
	})
	log.Fatal(http.ListenAndServe(address, nil))
}

// Check ends the node after an error that it cannot handle.
func Check(err error) {
	if err != nil {
		panic(err)
	}
}

// Must is Check for a call that also returns a value.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}
