name: failover
edition: 2
system: raft
nodes: 3
workload: kv
rate: 100
timeLimit: 5s
core: 0
nemesis:
  schedule:
    - { kind: kill, target: leader, at: 1s, for: 3s }
gate:
  availabilityDuringFaults: 80%
  p99: 500ms
  downtime: 100ms
