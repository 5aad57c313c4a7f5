# yaml-language-server: $schema=./schema.json
#
# The suite that `faultline run --system postgres` uses if none is given.
name: postgres
description: Serializable transactions on a primary with two standbys, under partitions, kills, pauses, failovers and power cuts.

system: postgres
nodes: 3
workload: { name: list-append, keys: 3 }
# Some anomalies need three transactions at once on a new row.
concurrency: 24
rate: 150

timeLimit: 10s
nemesis:
  scenarios: true
  faults: [partition-isolate, kill, pause, failover, power-cut]
  interval: 2s
  duration: 1s

limits:
  minOkDuringFaults: 5
