name: quiet
edition: 2
system: raft
nodes: 3
workload: kv
rate: 5
limits: { minOkDuringFaults: 50 }
timeLimit: 5s
core: 0
nemesis:
  schedule:
    - { kind: pause, target: follower, at: 1s, for: 3s }
