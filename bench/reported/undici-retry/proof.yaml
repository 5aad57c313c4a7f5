name: undici-retry
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [api, desk], loses: reply, keeps: 0.9, orderly: true, skip: 2, count: 5, at: 2s, for: 3s }
