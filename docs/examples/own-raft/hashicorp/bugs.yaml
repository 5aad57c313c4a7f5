# yaml-language-server: $schema=../../../../workloads/suites/schema.json
#
# Each planted bug of bugs.go, with the fault that shows it. The suite passes if all of them are found.
name: hashicorp-raft-bugs
defaults:
  system: ./system.mjs
  nodes: 3
  workload: { name: register, keys: 3 }
  concurrency: 6
  rate: 100
  timeLimit: 12s
  seeds: 1
  limits: { minOkDuringFaults: 0 }
  expect: violation
entries:
  - name: term-in-memory
    bug: term-in-memory
    nemesis:
      schedule:
        - { kind: kill, target: trigger, on: { event: state-apply }, for: 200ms }

  - name: late-log-writes
    bug: late-log-writes
    nemesis:
      schedule:
        - { kind: kill, target: trigger, on: { event: state-apply, occurrence: 60 }, for: 200ms }

  # When a node begins its second snapshot, its first is on the disk.
  - name: snapshot-not-copied
    bug: snapshot-not-copied
    nemesis:
      schedule:
        - { kind: kill, target: n1, on: { event: store-snapshot, match: { node: n1 }, occurrence: 2 }, for: 200ms }
