name: memory-outbox
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: api, at: 1500ms, for: 500ms }
    - { kind: kill, target: api, at: 4s, for: 500ms }
