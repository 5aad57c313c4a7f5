name: redis-resubscribe
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [worker, db], at: 2s, for: 200ms }
