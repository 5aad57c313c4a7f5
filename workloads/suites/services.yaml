# yaml-language-server: $schema=./schema.json
#
# The suite that `faultline run --system ./shop.yaml` uses for a system with services, with that system instead of raft.
name: services
description: Frequent resets between the services, then partitions, pauses and kills of each, with outages that outlast timeouts; about 45 seconds.

system: raft
workload: register
concurrency: 8
rate: 100
attemptTimeout: 2s
operationTimeout: 4s

timeLimit: 20s
nemesis:
  faults: [reset, kill, pause, partition-isolate]
  duration: 1s
  scenarios: true

limits:
  minOkDuringFaults: 5
  # A service that connects for each request has no connection during most resets.
  maxIdleFaults: 0.9
