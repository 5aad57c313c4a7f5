name: soak
edition: 2
system: raft
workload: kv
timeLimit: 8h
nemesis: { scenarios: true }
limits: { memoryMiB: 2048, diskMiB: 20000 }
traces: retain-on-failure
