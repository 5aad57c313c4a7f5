name: fail-open
services:
  cache: { use: redis }
  db:
    command: node ../shared/store.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [cache, db]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{cache.url}', DB: '{db.url}' }
actions:
  redeem: { service: api, request: 'POST /redemptions/{id}/{key}', refused: [409] }
invariants:
  each redemption is stored once:
    once: redeem
    query: { service: db, request: GET /records }
  no coupon is redeemed twice:
    always: { service: db, request: GET /repeated/coupon }
