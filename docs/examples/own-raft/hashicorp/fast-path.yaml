# yaml-language-server: $schema=../../../../workloads/suites/schema.json
#
# The library with its default handling of heartbeats. Many runs find that a resumed node stores an older term: see findings/README.md.
name: hashicorp-raft-fast-path
system: ./system.mjs
config: { heartbeatFastPath: true }
nodes: 3
workload: { name: register, keys: 3 }
concurrency: 6
rate: 100
timeLimit: 15s
seeds: 1..10
nemesis: { faults: [pause], interval: 2s, duration: 1200ms }
limits: { minOkDuringFaults: 10 }
