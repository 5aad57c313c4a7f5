name: scenario
system: raft
nodes: 3
bug: log-not-compared
workload: { name: register, keys: 1 }
concurrency: 3
rate: 20
core: 0
seeds: 1
config: { heartbeatMs: 100 }
nemesis: { scenarios: [deposed-leader, lagging-candidate] }
limits: { minOkDuringFaults: 1 }
