name: lost-counter
system: ./system.yaml
timeLimit: 6s
nemesis:
  schedule:
    - { kind: kill, target: cache, at: 2s, for: 500ms }
