name: failover
system: ./patroni.yaml
rate: 50
timeLimit: 28s
convergence: 30s
nemesis:
  schedule:
    - { kind: partition, shape: isolate, target: pg.leader, at: 8s, for: 14s }
limits: { minOkDuringFaults: 5 }
