name: write-behind
system: ./system.yaml
timeLimit: 6s
nemesis:
  schedule:
    - { kind: kill, target: db, at: 1500ms, for: 500ms }
    - { kind: kill, target: db, at: 4s, for: 500ms }
