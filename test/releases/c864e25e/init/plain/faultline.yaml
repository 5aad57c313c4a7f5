# yaml-language-server: $schema=./node_modules/faultline/workloads/suites/schema.json
#
# All keys are described in the schema above, and in workloads/suites/README.md of the package.
# `npx faultline list` lists the systems, workloads, faults and checkers.
name: plain
# The set of defaults. New defaults come with a new edition, which applies when you change this number.
edition: 2

# Limits for every run, besides "no violation". Exit code 1: a limit does not hold. Exit code 2: nothing could be measured.
# They fit the settings below. `npx faultline sim` varies these after its first seed, and leaves out a limit that does not fit what it drew.
gate:
  availabilityDuringFaults: 20% # share of operations that were answered while a fault was active
  recovery: 10s # from the end of the faults to the first write that succeeds
  downtime: 10s # the longest time in which no write was served, unless the faults left no majority
  minOk: 50 # operations that succeed
  coverage:
    faultsInForce: 80% # of the planned faults

defaults:
  system: raft
  nodes: 5
  config: { heartbeatMs: 100, electionTimeoutMs: [500, 1000], maxBatchEntries: 256, maxBatchBytes: 524288, appendWindow: 4, snapshotEntries: 10000, snapshotPartBytes: 262144, leaseReads: false, protocolVersion: 2, readMode: "linearizable" }
  workload: { name: kv, keys: 5 }
  limits: { minOkDuringFaults: 5 }
  # Only runs that fail keep their traces, which are their largest files.
  traces: retain-on-failure

entries:
  - name: faults
    description: The failover scenarios, with partitions, kills, pauses and power cuts.
    seeds: 1..2
    # The faults, scenarios, clients and time of a default run. A short `timeLimit` would leave scenarios out.
    nemesis: { scenarios: true }

  - name: control
    description: A bug is planted, to prove that the tests can find one.
    bug: stale-read
    expect: violation
    seeds: 1..2
    timeLimit: 10s
    nemesis: { faults: [partition-leader], interval: 2s, duration: 1s }
