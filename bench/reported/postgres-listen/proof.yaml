name: postgres-listen
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: db, at: 2s, for: 1s }
