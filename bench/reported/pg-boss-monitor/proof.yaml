name: pg-boss-monitor
system: ./system.yaml
timeLimit: 9s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: db, at: 2s, for: 5s }
