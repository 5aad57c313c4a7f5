name: pg-end
system: ./system.yaml
timeLimit: 6s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: reset, between: [worker, db], orderly: true, loses: reply, skip: 1, count: 5, at: 2s, for: 2s }
