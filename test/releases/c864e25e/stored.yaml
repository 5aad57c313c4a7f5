name: stored
edition: 2
system: raft
nodes: 3
workload: { name: register, keys: 1 }
concurrency: 2
rate: 20
timeLimit: 1200ms
core: 0
seeds: 1..2
config: { heartbeatMs: 100 }
nemesis:
  schedule:
    - { kind: kill, target: n3, at: 600ms, for: 300ms }
limits: { minOkDuringFaults: 1 }
gate: { p99: 2s, baseline: baseline.json }
