# yaml-language-server: $schema=./schema.json
#
# The suite that `npm start` and `faultline run` use if none is given: five Raft nodes under load, with partitions, kills, pauses and power
# cuts, for about 50 seconds. The failover scenarios choose the faults; `interval` is for runs of less than 10 s, which draw a schedule.
name: smoke
description: A five-node Raft store under partitions, kills, pauses and power cuts; about 50 seconds.

system: raft
nodes: 5
# Long enough that a busy machine with two cores does not cause elections.
config:
  heartbeatMs: 100
  electionTimeoutMs: [500, 1000]

workload:
  name: kv
  keys: 5
rate: 200

timeLimit: 28s
nemesis:
  scenarios: true
  faults:
    - partition-halves
    - partition-leader
    - partition-bridge
    - partition-one-way
    - kill-leader
    - kill-minority
    - pause-leader
    - power-cut
    - power-cut-majority
    - power-cut-all
  interval: 2s
  duration: 1500ms

limits:
  minOkDuringFaults: 50
  checkerBudget: 30s
