# yaml-language-server: $schema=./schema.json
#
# The suite that `faultline run --system mongodb` uses if none is given.
name: mongodb
description: A replica set of three under partitions, kills and power cuts; about a minute.

system: mongodb
nodes: 3
workload: register
concurrency: 6
rate: 60
attemptTimeout: 2s
operationTimeout: 4s

readyTimeout: 2m
timeLimit: 42s
convergence: 1m
finalReads: 1m
stopTimeout: 30s
nemesis:
  scenarios: true
  faults: [partition-leader, kill-leader, power-cut, power-cut-all]
  interval: 9s
  duration: 4s

limits:
  minOkDuringFaults: 5
