name: mysql2-cluster
services:
  db: { use: mariadb, schema: ../shared/schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
actions:
  open:
    service: api
    request: POST /tickets/{id}
invariants:
  each ticket is stored:
    once: open
    query: { service: db, sql: select id from tickets }
