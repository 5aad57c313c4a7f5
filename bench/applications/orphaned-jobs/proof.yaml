name: orphaned-jobs
system: ./system.yaml
timeLimit: 8s
limits: { minOkDuringFaults: 0 }
nemesis:
  schedule:
    - { kind: kill, target: worker, at: 2s, for: 300ms }
    - { kind: kill, target: worker, at: 4500ms, for: 300ms }
    - { kind: kill, target: worker, at: 7s, for: 300ms }
