# yaml-language-server: $schema=@@schema@@
#
# All keys are described in the schema above, and in workloads/suites/README.md of the package.
# `npx faultline list` lists the systems, workloads, faults and checkers.
name: @@name@@

# Limits for every run, besides "no violation". Exit code 1: a limit does not hold. Exit code 2: nothing could be measured.
gate:
  availabilityDuringFaults: 20% # share of operations that were answered while a fault was active
  recovery: 10s # from the end of the faults to the first write that succeeds
  minOk: 50 # operations that succeed
  coverage:
    faultsInForce: 80% # of the planned faults

defaults:
  system: @@system@@
  nodes: 5
  config: { @@config@@ }
  workload: { name: kv, keys: 5 }
  concurrency: 10
  rate: 200
  timeLimit: 10s
  limits: { minOkDuringFaults: 5 }

entries:
  - name: faults
    description: Partitions, kills, pauses and power cuts, in an order drawn from the seed.
    seeds: 1..2
    nemesis:
      faults: [partition-halves, partition-leader, kill-leader, pause, power-cut]
      interval: 2s
      duration: 1s

  - name: control
    description: A bug is planted, to prove that the tests can find one.
    bug: @@bug@@
    expect: violation
    seeds: 1..2
    nemesis: { faults: [partition-leader], interval: 2s, duration: 1s }
