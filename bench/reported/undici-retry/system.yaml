name: undici-retry
services:
  desk:
    command: node ../shared/desk.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [desk]
    env: { HOST: '{host}', PORT: '{port}', DESK: '{desk.url}' }
actions:
  open:
    service: api
    request: POST /tickets/{id}
    expect: { $.receipt: 'ticket {id} is stored' }
invariants:
  each ticket is stored:
    once: open
    query: { service: desk, request: GET /tickets }
