name: failover
system: ./patroni.yaml
rate: 50
timeLimit: 24s
convergence: 30s
nemesis:
  schedule:
    - { kind: partition, shape: isolate, target: pg.leader, at: 4s, for: 14s }
limits: { minOkDuringFaults: 5 }
