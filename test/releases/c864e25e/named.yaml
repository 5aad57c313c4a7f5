name: named
edition: 2
system: raft
nodes: 3
workload: { name: register, keys: 1 }
concurrency: 3
rate: 10
seeds: 1
config: { heartbeatMs: 200 }
limits: { minOkDuringFaults: 1 }
