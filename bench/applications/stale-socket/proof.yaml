name: stale-socket
system: ./system.yaml
timeLimit: 6s
nemesis:
  schedule:
    - { kind: reset, between: [api, payments], orderly: true, at: 2s, for: 200ms }
    - { kind: reset, between: [api, payments], orderly: true, at: 3s, for: 200ms }
    - { kind: reset, between: [api, payments], orderly: true, at: 4s, for: 200ms }
