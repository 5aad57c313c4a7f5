name: leaking-pool
system: ./system.yaml
timeLimit: 14s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: partition, between: [api, db], at: 1s, for: 2s }
    - { kind: partition, between: [api, db], at: 4s, for: 2s }
    - { kind: partition, between: [api, db], at: 7s, for: 2s }
    - { kind: partition, between: [api, db], at: 10s, for: 2s }
