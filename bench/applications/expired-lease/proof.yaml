name: expired-lease
system: ./system.yaml
timeLimit: 16s
nemesis:
  schedule:
    - { kind: pause, target: worker-1, at: 2s, for: 1500ms }
    - { kind: pause, target: worker-2, at: 4s, for: 1500ms }
    - { kind: pause, target: worker-1, at: 6s, for: 1500ms }
    - { kind: pause, target: worker-2, at: 8s, for: 1500ms }
    - { kind: pause, target: worker-1, at: 10s, for: 1500ms }
    - { kind: pause, target: worker-2, at: 12s, for: 1500ms }
