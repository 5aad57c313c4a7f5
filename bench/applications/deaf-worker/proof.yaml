name: deaf-worker
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [worker, db], at: 3s, for: 200ms }
