name: node-redis
services:
  db: { use: redis }
  api: { command: node node-redis.mjs, needs: [db], env: { PORT: '{port}', REDIS_URL: '{db.url}' } }
actions:
  order: { service: api, request: 'POST /{id}' }
invariants:
  ordered: { once: order, query: { service: db, redis: smembers orders } }
