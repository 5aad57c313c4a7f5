name: members
system: raft
nodes: 3
workload: { name: register, keys: 1 }
concurrency: 2
rate: 20
core: 0
seeds: 1
config: { heartbeatMs: 100 }
