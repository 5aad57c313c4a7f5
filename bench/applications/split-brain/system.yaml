name: split-brain
services:
  db:
    command: node ../shared/store.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    replicas: 2
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', PEER_PORT: '{peerPort}', NAME: '{node}', PEER: '{peers}', DB: '{db.url}' }
actions:
  book: { service: api, request: 'POST /bookings/{id}/{key}', refused: [409] }
invariants:
  each booking is stored once:
    once: book
    query: { service: db, request: GET /records }
  no seat is booked twice:
    always: { service: db, request: GET /repeated/seat }
