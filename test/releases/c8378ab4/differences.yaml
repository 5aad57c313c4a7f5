# The differences from this release that are no break. docs/contributing.md describes the entries.

- source: applications/outages.full.test.ts
  command: --time-limit 2m
  from: 0
  to: 1
  inseparableFrom: >-
    A service that dies of a bug in its error handler during an outage, which the release 9c896c45 reports. This service throws an error
    in order to stop, and Node prints the same report for both. `restart: on-failure` declares the exit as meant.

- source: check/check-transactions.test.ts
  command: run --world simulated --time-limit 1s
  from: 0
  to: 2
  inseparableFrom: >-
    The same command on ccb0873b, and on real processes in both releases. One second of the smoke suite has too few operations during
    faults, and the verdict says to raise the time limit. c8378ab4 drew another plan in simulation, which `--explore swarm` still does.

- source: 'applications/steps.full.test.ts > is refused with its line: a value in a script'
  from: 254
  to: 2
  wasWrong: >-
    The script was refused because a value in it might be code, but its only value is the plain word x. The file is accepted now, and the
    run is inconclusive because its action is never acknowledged.
