name: lost-counter
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: cache, at: 2s, for: 500ms }
