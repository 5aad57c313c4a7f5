name: ioredis-pipeline
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [api, db], loses: reply, keeps: 0.3, orderly: true, skip: 2, count: 5, at: 2s, for: 3s }
