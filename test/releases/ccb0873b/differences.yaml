# The differences from this release that are no break. docs/contributing.md describes the entries.

- source: applications/exits.real.integration.test.ts > is not judged if the log allows both readings
  from: 2
  to: 0
  wasWrong: >-
    The log allows only one reading. The worker's top-level handler takes OSError, of which the raised URLError is a subclass, so the
    interpreter cannot have printed the traceback. The handler's own message, "giving up", follows it. The release c8378ab4 passes such a
    worker.
