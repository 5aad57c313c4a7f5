name: default-1
edition: 1
system: raft
nodes: 3
workload: { name: register, keys: 1 }
concurrency: 3
rate: 10
seeds: 1
config: { heartbeatMs: 200 }
nemesis: { scenarios: true }
limits: { minOkDuringFaults: 1 }
gate: { baseline: baseline-1.json }
