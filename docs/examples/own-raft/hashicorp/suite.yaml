# yaml-language-server: $schema=../../../../workloads/suites/schema.json
name: hashicorp-raft
system: ./system.mjs
nodes: 3
workload: { name: register, keys: 3 }
concurrency: 6
rate: 100
timeLimit: 15s
seeds: 1..20
nemesis: { faults: [partition-halves, partition-leader, kill, pause], interval: 3s, duration: 2s }
limits: { minOkDuringFaults: 10 }
# A pass says nothing about snapshots unless some run has used them.
gate: { coverage: { sometimes: all } }
