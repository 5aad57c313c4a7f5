name: nightly
edition: 2
defaults: { system: raft, nodes: 3, workload: kv }
entries:
  - name: kills
    seeds: 1..2
    timeLimit: 5s
    nemesis: { faults: [kill, pause] }
  - name: failovers
    seeds: 1
    nemesis: { scenarios: true } # the faults of a default run
