name: write-behind
services:
  db:
    command: node db.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
actions:
  comment: { service: api, request: 'POST /comments/{id}' }
invariants:
  each comment is stored once:
    once: comment
    query: { service: db, request: GET /rows }
