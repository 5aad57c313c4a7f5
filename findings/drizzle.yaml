name: drizzle
services:
  db: { use: postgres }
  api: { command: node drizzle.mjs, needs: [db], env: { PORT: '{port}', DATABASE_URL: '{db.url}' } }
actions:
  order: { service: api, request: 'POST /{id}' }
invariants:
  ordered once: { once: order, query: { service: db, sql: select id from orders } }
