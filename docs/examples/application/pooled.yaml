name: pooled
services:
  db: { use: postgres, schema: pooled.sql }
  pool:
    command: /usr/sbin/pgbouncer {files.pgbouncer.ini}
    speaks: postgres
    needs: [db]
    # pgbouncer refuses to run as root.
    user: nobody
    files:
      pgbouncer.ini: |
        [databases]
        app = host={db.host} port={db.port} user=postgres
        [pgbouncer]
        listen_addr = {host}
        listen_port = {port}
        unix_socket_dir =
        auth_type = any
        pool_mode = transaction
        server_login_retry = 1
actions:
  order: { service: pool, sql: 'insert into orders values ({id})' }
invariants:
  each order is stored once:
    once: order
    query: { service: db, sql: select id from orders }
