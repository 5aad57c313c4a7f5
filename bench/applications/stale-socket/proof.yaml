name: stale-socket
system: ./system.yaml
timeLimit: 6s
nemesis:
  schedule:
    - { kind: reset, between: [api, payments], orderly: true, loses: reply, skip: 20, count: 5, at: 1s, for: 4s }
