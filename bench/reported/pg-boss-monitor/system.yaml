name: pg-boss-monitor
services:
  db: { use: postgres, schema: ../shared/schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
actions:
  open:
    service: api
    request: POST /tickets/{id}
invariants:
  each ticket is closed:
    once: open
    query: { service: db, sql: select id from closed }
    within: 20s
