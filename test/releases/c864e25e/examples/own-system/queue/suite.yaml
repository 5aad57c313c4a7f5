# yaml-language-server: $schema=../../../../workloads/suites/schema.json
name: job-queue
edition: 2

defaults:
  system: ./system.mjs
  nodes: 3
  workload: jobs
  concurrency: 6
  rate: 150
  timeLimit: 4s
  limits: { minOkDuringFaults: 5 }

entries:
  - name: faults
    description: The queue sometimes refuses jobs, and nodes are killed, paused and cut off.
    seeds: 1..3
    nemesis: { faults: [full-queue, kill, pause, partition-halves], interval: 1s, duration: 500ms }

  - name: control-lazy-disk
    description: When the primary is killed, jobs are lost or return, which contradicts the model.
    bug: lazy-disk
    expect: violation
    seeds: 1
    nemesis:
      schedule:
        - { kind: full-queue, target: n2, at: 1s, for: 500ms }
        - { kind: kill, target: n1, at: 2s, for: 200ms }

  - name: control-forgetful
    description: Some jobs are lost, which the checker every-job-is-kept finds.
    bug: forgetful
    expect: violation
    seeds: 1
    nemesis: none
