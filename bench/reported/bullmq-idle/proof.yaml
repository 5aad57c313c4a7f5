name: bullmq-idle
system: ./system.yaml
timeLimit: 20s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: partition, between: [api, db], at: 1s, for: 1500ms }
    - { kind: kill, target: db, at: 2s, for: 11s }
