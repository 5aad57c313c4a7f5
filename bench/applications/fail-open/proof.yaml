name: fail-open
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: partition, between: [api, cache], at: 2s, for: 2s }
