name: sequelize-rollback
system: ./system.yaml
timeLimit: 10s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: delay, between: [api, db], latency: 10ms, at: 1s, for: 8s }
    - { kind: partition, between: [api, db], at: 2s, for: 5s }
