name: redis-handshake
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [api, db], loses: reply, count: 5, at: 2s, for: 2s }
