# README.md in this folder explains the finding.
name: long-partitions
system: etcd
nodes: 3
workload: { name: watch, mix: { put: 90, delete: 10 } }
concurrency: 30
rate: 0
timeLimit: 150s
nemesis: { faults: [partition-isolate], interval: 100s, duration: 80s }
