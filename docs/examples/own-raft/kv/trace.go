package kv

import (
	"encoding/json"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// OpenTrace returns a function that writes one event. It does not buffer, so a kill loses no event.
func OpenTrace(o Options) func(event string, fields map[string]any) {
	file := Must(os.OpenFile(o.Trace, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644))
	Must(file.WriteString("\n")) // A kill may have torn the last line.
	mutex, seq, now := sync.Mutex{}, 0, unix.Timespec{}
	return func(event string, f map[string]any) {
		mutex.Lock()
		defer mutex.Unlock()
		seq++
		Check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
		f["node"], f["boot"], f["seq"], f["at"], f["event"] = o.Node, o.Boot, seq, float64(now.Nano())/1e6, event
		Check(json.NewEncoder(file).Encode(f))
	}
}
