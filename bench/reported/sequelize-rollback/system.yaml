name: sequelize-rollback
services:
  db: { use: postgres, schema: schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
actions:
  transfer: { service: api, request: 'POST /transfers/{id}' }
invariants:
  each transfer is stored:
    once: transfer
    query: { service: db, sql: select transfer from entries where amount > 0 }
  each transfer is balanced:
    always: { service: db, sql: select transfer from entries group by transfer having sum(amount) <> 0 }
