name: bull-reconnect
system: ./system.yaml
timeLimit: 9s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [worker, db], loses: request, count: 40, at: 2s, for: 3s }
