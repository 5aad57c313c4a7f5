name: wpdb
services:
  db: { use: mariadb }
  api: { command: 'php -S 127.0.0.1:{port} wpdb.php', needs: [db], env: { DATABASE_ADDRESS: '{db.address}' } }
actions:
  order: { service: api, request: 'POST /{id}' }
invariants:
  ordered once: { once: order, query: { service: db, sql: select id from orders } }
