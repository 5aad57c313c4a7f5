# yaml-language-server: $schema=./schema.json
#
# The suite that `faultline run --system zookeeper` uses if none is given.
name: zookeeper
description: An ensemble of three under partitions, kills and power cuts; about a minute.

system: zookeeper
nodes: 3
workload: register
concurrency: 6
rate: 60

readyTimeout: 2m
timeLimit: 39s
convergence: 1m
finalReads: 1m
stopTimeout: 30s
nemesis:
  scenarios: true
  faults: [partition-leader, partition-halves, kill-leader, power-cut, power-cut-all]
  interval: 7s
  duration: 3500ms

limits:
  minOkDuringFaults: 5
