name: failing-1
edition: 1
system: raft
nodes: 3
bug: log-not-compared
workload: { name: register, keys: 1 }
concurrency: 3
rate: 10
seeds: 4
config: { heartbeatMs: 200 }
nemesis: { scenarios: true }
limits: { minOkDuringFaults: 1 }
