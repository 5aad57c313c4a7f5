name: split-brain
system: ./system.yaml
timeLimit: 7s
nemesis:
  schedule:
    - { kind: partition, between: [api-1, api-2], at: 2s, for: 3s }
