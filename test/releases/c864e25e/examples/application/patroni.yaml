name: patroni
services:
  etcd: { use: etcd }
  pg:
    command: patroni
    replicas: 3
    needs: [etcd]
    speaks: postgres
    schema: patroni.sql
    user: nobody
    ready: /readiness
    readyTimeout: 90s
    logPatterns: ['PANIC: ']
    env:
      PATRONI_CONFIGURATION:
        scope: test
        name: '{node}'
        etcd3: { hosts: '{etcd.addresses}' }
        restapi: { listen: '{host}:{statusPort}', connect_address: '{statusAddress}' }
        watchdog: { mode: 'off' }
        bootstrap:
          dcs:
            # With false, a failover loses acknowledged writes.
            synchronous_mode: true
            ttl: 6
            loop_wait: 1
            retry_timeout: 2
            postgresql: { use_pg_rewind: true, remove_data_directory_on_rewind_failure: true, remove_data_directory_on_diverged_timelines: true }
          initdb: [no-sync, no-locale, { wal-segsize: '1' }, { auth: trust }]
        postgresql:
          listen: '{host}:{port}'
          connect_address: '{address}'
          data_dir: '{data}/postgres'
          pgpass: '{data}/pgpass'
          bin_dir: /usr/lib/postgresql/15/bin
          authentication: { superuser: { username: postgres }, replication: { username: postgres } }
          basebackup: [no-sync, { checkpoint: fast }]
          # Commits are synchronous only once a standby streams. By default, a standby whose first attempt fails waits 5 s.
          parameters: { unix_socket_directories: '', shared_buffers: 16MB, wal_retrieve_retry_interval: 200ms }
actions:
  insert: { service: pg, sql: 'insert into items values ({id})' }
invariants:
  no insert is lost:
    once: insert
    query: { service: pg, sql: select id from items }
