name: shop
services:
  ledger:
    command: node ledger.mjs
    env: { PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [ledger]
    env: { PORT: '{port}', LEDGER: '{ledger.url}' }
actions:
  pay: { service: api, request: 'POST /payments/{id}' }
invariants:
  each payment is stored once:
    once: pay
    query: { service: ledger, request: GET /entries }
