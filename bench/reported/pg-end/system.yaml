name: pg-end
services:
  db: { use: postgres, schema: ../shared/schema.sql }
  worker:
    command: node worker.mjs
    needs: [db]
    env: { DB: '{db.url}' }
actions:
  open:
    service: db
    sql: insert into tickets values ({id})
invariants:
  each ticket is closed:
    once: open
    query: { service: db, sql: select id from closed }
    within: 15s
