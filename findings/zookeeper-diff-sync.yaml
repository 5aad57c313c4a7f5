# README.md in this folder explains the finding.
name: diff-sync
system: zookeeper
nodes: 3
workload: { name: register, keys: 3, operationsPerRotation: 15 }
concurrency: 10
rate: 40
timeLimit: 40s
nemesis:
  schedule:
    - { kind: partition, shape: isolate, target: [n1], at: 2s, for: 1500ms }
    - { id: old-leader, kind: partition, shape: isolate, target: [n3], at: 3400ms, for: 16s }
    - id: crash
      kind: kill
      target: trigger
      after: old-leader
      on: { event: file, match: { call: write, file: '*log.*', node: n1 }, within: 15s }
      for: 1s
    - { kind: pause, target: [n2], after: crash, at: 0s, for: 30s }
limits: { minOkDuringFaults: 0 }
