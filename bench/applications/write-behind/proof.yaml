name: write-behind
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: db, at: 1500ms, for: 500ms }
    - { kind: kill, target: db, at: 4s, for: 500ms }
