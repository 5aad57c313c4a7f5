name: pg-boss-monitor
system: ./system.yaml
timeLimit: 9s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    # An exit during a long outage would be no violation, so each query fails by a reset instead.
    - { kind: reset, between: [api, db], loses: request, count: 10000, at: 2s, for: 5s }
