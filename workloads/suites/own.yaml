# yaml-language-server: $schema=./schema.json
#
# The suite that `faultline run --system ./mine.mjs` uses if none is given, with that system instead of raft. Built-in systems that do not
# promise to serve without all of their nodes are also tested with it. All of its faults are possible for every program, and none needs to
# know which node leads. A system that replaces its leader gets the failover scenarios, with more clients and more time.
name: own
description: Three nodes of a system of your own, cut off from each other, killed, paused and reset; about 30 seconds.

system: raft
nodes: 3
workload:
  name: register
  keys: 5
concurrency: 6
rate: 150

timeLimit: 10s
nemesis:
  scenarios: true
  faults: [partition-halves, partition-isolate, kill, pause, reset]
  interval: 2s
  duration: 1s

limits:
  minOkDuringFaults: 5
