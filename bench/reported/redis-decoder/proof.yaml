name: redis-decoder
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: fragment, from: db, to: api, at: 1s, for: 4s }
