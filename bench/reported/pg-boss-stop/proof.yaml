name: pg-boss-stop
system: ./system.yaml
timeLimit: 9s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: restart, target: api, at: 2s, for: 1s }
    - { kind: restart, target: api, at: 6s, for: 1s }
