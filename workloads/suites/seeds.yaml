# yaml-language-server: $schema=./schema.json
#
# Every algorithm of the lessons: as it should be, and with the mistakes of published teaching code that findings/README.md lists. `npm run seeds` runs them in simulation.
name: seeds
description: The algorithms of the lessons, correct and with mistakes from teaching code.

defaults:
  nodes: 5
  timeLimit: 10s

entries:
  - name: raft
    system: raft
    workload: kv
    nemesis: &crashes-and-cuts
      faults: [partition, delay, drop, duplicate, reorder, hold, kill, pause, power-cut, restart]
      interval: 1500ms
      duration: 1s
    seeds: 1..20
  - name: raft-mistakes
    system: raft
    workload: kv
    nemesis: *crashes-and-cuts
    matrix:
      bug:
        - stale-read
        - repeated-votes-counted
        - one-vote-elects
        - vote-with-old-term
        - old-election-timer-kept
        - log-not-compared
        - nothing-durable
        - truncate-on-every-append
        - whole-log-acknowledged
        - lost-entries-not-repeated
        - follower-commits-too-much
        - answer-before-commit
    seeds: 1..10
    expect: violation

  - name: two-phase-commit
    system: two-phase-commit
    workload: transfers
    nemesis: *crashes-and-cuts
    seeds: 1..20
  - name: two-phase-commit-mistakes
    system: two-phase-commit
    workload: transfers
    nemesis: *crashes-and-cuts
    bug: nothing-logged
    seeds: 1..5
    expect: violation

  - name: mutual-exclusion
    system: ricart-agrawala
    workload: single-lock
    nemesis: &slow-links
      faults: [partition, delay, drop, duplicate, reorder, hold, pause]
      interval: 1500ms
      duration: 1s
    seeds: 1..20
  - name: mutual-exclusion-mistakes
    system: ricart-agrawala
    workload: single-lock
    nemesis: *slow-links
    matrix:
      bug: [waiting-node-replies, replies-not-reset]
    seeds: 1..5
    expect: violation

  - name: election
    system: bully
    workload: who-leads
    nemesis: &crashes
      faults: [kill, power-cut, restart, duplicate]
      interval: 1500ms
      duration: 1s
    seeds: 1..20
  - name: election-mistakes
    system: bully
    workload: who-leads
    nemesis: *crashes
    bug: silence-unnoticed
    seeds: 1..5
    expect: violation
  # The first leader is down when all others restart, and they have forgotten its epoch.
  - name: election-epochs
    system: bully
    workload: who-leads
    bug: epoch-counted
    nemesis:
      schedule:
        - { kind: kill, target: [n5], at: 2s, for: 6s }
        - { kind: kill, target: [n1, n2, n3, n4], at: 5s, for: 500ms }
    seeds: 1..5
    expect: violation

  - name: failure-detection
    system: failure-detector
    workload: who-is-dead
    nemesis: *crashes-and-cuts
    seeds: 1..20
  - name: failure-detection-mistakes
    system: failure-detector
    workload: who-is-dead
    nemesis: *crashes-and-cuts
    bug: suspicion-never-revoked
    seeds: 1..5
    expect: violation

  - name: clocks
    system: logical-clocks
    workload: notes
    nemesis: *crashes-and-cuts
    seeds: 1..20
  - name: clocks-mistakes
    system: logical-clocks
    workload: notes
    nemesis: *crashes-and-cuts
    matrix:
      bug: [receipt-ignored, send-not-counted]
    seeds: 1..5
    expect: violation

  - name: liars
    system: pbft
    nodes: 4
    workload: kv
    nemesis: &lies
      faults: [equivocation, double-votes, invented-requests, false-checkpoints, duplicate, partition, kill]
      interval: 1500ms
      duration: 1s
    seeds: 1..20
  - name: liars-mistakes
    system: pbft
    nodes: 4
    workload: kv
    nemesis: *lies
    matrix:
      bug: [digests-not-compared, repeated-prepares-counted, second-proposal-accepted, requests-unchecked]
    seeds: 1..5
    expect: violation
