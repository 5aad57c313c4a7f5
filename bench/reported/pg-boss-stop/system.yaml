name: pg-boss-stop
services:
  db: { use: postgres, schema: ../shared/schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}', DATA: '{data}' }
actions:
  open:
    service: api
    request: POST /tickets/{id}
invariants:
  each ticket is closed:
    once: open
    query: { service: db, sql: select id from closed }
    within: 20s
  no shutdown abandons a job:
    always: { service: api, request: GET /abandoned }
