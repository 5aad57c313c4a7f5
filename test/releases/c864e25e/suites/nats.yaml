# yaml-language-server: $schema=./schema.json
#
# The suite that `faultline run --system nats` uses if none is given. NATS promises neither fresh reads nor that a write survives a power cut.
name: nats
description: Three replicas of a bucket under partitions, kills and pauses; a few minutes.

system: nats
nodes: 3
workload: put-list
concurrency: 12
rate: 200

timeLimit: 60s
nemesis:
  scenarios: true
  faults: [partition-halves, partition-leader, kill-leader, pause-leader]
  interval: 2s
  duration: 1500ms

limits:
  minOkDuringFaults: 5
