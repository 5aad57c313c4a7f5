name: program-client
system: ./system.mjs
nodes: 1
workload: { name: register, keys: 1 }
concurrency: 2
rate: 20
timeLimit: 2s
seeds: 1
nemesis: none
limits: { minOk: 10 }
