name: deaf-worker
services:
  db: { use: postgres, schema: schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
  worker:
    command: node worker.mjs
    needs: [db]
    env: { DB: '{db.url}' }
actions:
  submit: { service: api, request: 'POST /jobs/{id}' }
invariants:
  each job is stored once:
    once: submit
    query: { service: db, sql: select id from jobs }
  each job is done:
    eventually: { service: db, sql: select id from jobs where not done }
