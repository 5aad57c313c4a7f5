# README.md in this folder explains the finding.
name: restore-deadlock
system: etcd
nodes: 3
args: [--experimental-compaction-batch-limit=1]
workload: kv
rate: 300
timeLimit: 45s
nemesis:
  schedule:
    - { kind: compaction, target: leader, at: 20s }
    - { kind: partition, shape: isolate, target: follower, at: 20500ms, for: 9s }
    - { kind: snapshot, target: leader, at: 21s }
    - { kind: reset, from: nodes, to: nodes, at: 29s }
limits: { minOkDuringFaults: 0 }
