// Registers in etcd, through the client of etcd 3.5 or newer.
// Build it with: go mod init client && go mod tidy && go build
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

type request struct {
	ID                            int
	Abandon                       bool
	Client, Node, Address, F, Key string
	Value                         json.RawMessage
}

type answer struct {
	ID    int             `json:"id"`
	Type  string          `json:"type"`
	Value json.RawMessage `json:"value,omitempty"`
	Error string          `json:"error,omitempty"`
	Seen  json.RawMessage `json:"seen,omitempty"`
}

var (
	connections  = map[[2]string]*clientv3.Client{}
	cancels      sync.Map // by the id of a request
	output       = json.NewEncoder(os.Stdout)
	outputLock   sync.Mutex
	readSettings []clientv3.OpOption
)

func main() {
	var run struct {
		Config struct{ SerializableReads bool }
	}
	if err := json.Unmarshal([]byte(os.Getenv("FAULTLINE_CLIENT")), &run); err != nil {
		log.Fatal(err)
	}
	if run.Config.SerializableReads {
		readSettings = append(readSettings, clientv3.WithSerializable())
	}
	output.Encode(map[string]bool{"ready": true})
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if input.Decode(&r) != nil {
			return
		}
		if r.Abandon {
			cancel(r.ID)
			continue
		}
		ctx, end := context.WithCancel(context.Background())
		cancels.Store(r.ID, end)
		go serve(ctx, connectionOf(r), r)
	}
}

func cancel(id int) {
	if end, isOpen := cancels.LoadAndDelete(id); isOpen {
		end.(context.CancelFunc)()
	}
}

// New does not wait for the node. By default, gRPC pauses for up to two minutes before it dials again.
func connectionOf(r request) *clientv3.Client {
	name := [2]string{r.Client, r.Address}
	if connections[name] == nil {
		backoff := grpc.WithBackoffMaxDelay(200 * time.Millisecond)
		db, err := clientv3.New(clientv3.Config{Endpoints: []string{r.Address}, DialOptions: []grpc.DialOption{backoff}})
		if err != nil {
			log.Fatal(err)
		}
		connections[name] = db
	}
	return connections[name]
}

func serve(ctx context.Context, db *clientv3.Client, r request) {
	defer cancel(r.ID)
	result, err := carryOut(ctx, db, r)
	if err != nil {
		log.Printf("%s: %v", r.Node, err)
		result = answer{Type: "error", Error: "internal"}
	}
	result.ID = r.ID
	outputLock.Lock()
	defer outputLock.Unlock()
	output.Encode(result)
}

func carryOut(ctx context.Context, db *clientv3.Client, r request) (answer, error) {
	switch r.F {
	case "read":
		found, err := db.Get(ctx, r.Key, readSettings...)
		if err != nil {
			return answer{}, err
		}
		return answer{Type: "ok", Value: valueIn(found)}, nil
	case "write":
		_, err := db.Put(ctx, r.Key, string(r.Value))
		return answer{Type: "ok"}, err
	default:
		return compareAndSwap(ctx, db, r)
	}
}

func compareAndSwap(ctx context.Context, db *clientv3.Client, r request) (answer, error) {
	var pair [2]json.RawMessage
	if err := json.Unmarshal(r.Value, &pair); err != nil {
		return answer{}, err
	}
	condition := clientv3.Compare(clientv3.Value(r.Key), "=", string(pair[0]))
	if string(pair[0]) == "null" {
		condition = clientv3.Compare(clientv3.Version(r.Key), "=", 0)
	}
	txn, err := db.Txn(ctx).If(condition).Then(clientv3.OpPut(r.Key, string(pair[1]))).Else(clientv3.OpGet(r.Key)).Commit()
	if err != nil || txn.Succeeded {
		return answer{Type: "ok"}, err
	}
	found := (*clientv3.GetResponse)(txn.Responses[0].GetResponseRange())
	return answer{Type: "error", Error: "precondition-failed", Seen: valueIn(found)}, nil
}

func valueIn(found *clientv3.GetResponse) json.RawMessage {
	if len(found.Kvs) == 0 {
		return json.RawMessage("null")
	}
	return found.Kvs[0].Value
}
