# yaml-language-server: $schema=../node_modules/faultline/workloads/suites/schema.json
#
# Tests your system under faults. The second entry is a control: it has a planted bug, which must be found.
# All keys: the schema above. `npx faultline list faults` shows the faults.
name: http
# The set of defaults. New defaults come with a new edition, which applies when you change this number.
edition: 2

# A run fails if it has a violation, or if it misses one of these limits.
gate:
  # The longest time in which no write was served, unless the faults left no majority.
  downtime: 10s
  # A run must not be slower, be down for longer, or answer fewer operations than the runs in this file. To create it, run this suite with
  # `--repeat 5 --update-baseline`. Its values are valid for one machine only, so do not commit it.
  # Turn it on, with its steps in the workflow, once the suite passes and your jobs run on machines of equal speed.
  # baseline: baseline.json

defaults:
  system: ./system.mjs
  nodes: 3
  # So many keys are in use at one time. During a run they are replaced by others.
  workload: { name: register, keys: 3 }
  # Without `rate`, the clients send 200 operations per second, and run at full speed for a few seconds. To measure latency, give a rate
  # that the system can sustain.
  limits: { minOkDuringFaults: 5 }
  # Only runs that fail keep their traces, which are their largest files.
  traces: retain-on-failure

entries:
  - name: faults
    description: Nodes are cut off from each other, killed and paused, and their connections are reset.
    seeds: 1..3
    # The faults, scenarios and time of a default run. Your module says which scenarios apply (`whoServes`, `durable`), and how long an
    # election takes (`timing`): see docs/guides/suites.md. A short `timeLimit` would leave scenarios out.
    nemesis: { scenarios: true }

  - name: control
    description: The planted bug must be found. Otherwise a pass of the other entry proves nothing.
    bug: local-reads
    expect: violation
    seeds: 1
    timeLimit: 6s
    nemesis: { faults: [partition-halves], interval: 2s, duration: 1s }
