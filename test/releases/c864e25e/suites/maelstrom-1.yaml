name: gossip
edition: 2
system: maelstrom
config: { binary: maelstrom/broadcast.mjs, latencyMs: 100 }
workload: broadcast
nodes: 5
rate: 50
timeLimit: 10s
nemesis:
  schedule:
    - { kind: drop, from: nodes, to: nodes, match: { type: gossip_ok }, at: 2s, for: 3s }
gate:
  figures:
    serverMessagesPerOp: { max: 30 }
