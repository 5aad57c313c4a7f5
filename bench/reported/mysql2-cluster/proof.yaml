name: mysql2-cluster
system: ./system.yaml
timeLimit: 8s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: db, at: 2s, for: 2s }
