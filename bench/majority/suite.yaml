# A suite with a baseline and short runs, for a system without compare-and-swap.
name: majority
gate: { baseline: baseline.json }
defaults:
  system: ./system.mjs
  nodes: 3
  workload: { name: register, keys: 3, mix: { read: 50, write: 50 } }
  concurrency: 6
  rate: 150
  attemptTimeout: 1s
  timeLimit: 6s
  limits: { minOkDuringFaults: 5 }
entries:
  - name: faults
    seeds: 1..5
    nemesis: { faults: [partition-halves, kill, pause], interval: 2s, duration: 1s }
