# README.md in this folder explains the finding.
name: compactions
system: etcd
nodes: 1
args: [--experimental-compaction-batch-limit=1]
workload: { name: watch, keys: 1, mix: { put: 30, delete: 30, compact: 30, watch: 10 } }
concurrency: 2
rate: 20
timeLimit: 60s
nemesis: { faults: [kill], interval: 2s, duration: 100ms }
limits: { minOkDuringFaults: 0 }
