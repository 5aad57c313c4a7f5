name: ioredis-silent
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: blackhole, between: [api, db], at: 2s, for: 1s }
