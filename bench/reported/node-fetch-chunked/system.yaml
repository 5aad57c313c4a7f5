name: node-fetch-chunked
services:
  desk:
    command: node ../shared/desk.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  worker:
    command: node worker.mjs
    needs: [desk]
    env: { DESK: '{desk.url}' }
actions:
  open:
    service: desk
    request: POST /tickets/{id}
invariants:
  each ticket is closed:
    once: open
    query: { service: desk, request: GET /closed }
    within: 15s
