name: store
system: ./system.mjs
nodes: 3
workload: register
rate: 30
timeLimit: 5s
seeds: 1
limits: { minOkDuringFaults: 5 } # with fewer successes during the faults, the run is inconclusive
nemesis:
  schedule:
    - { kind: partition, shape: isolate, target: n3, at: 1s, for: 2s }
    - { kind: kill, target: n1, at: 4s, for: 500ms }
