scope: db
etcd3:
  hosts: etcd1:2379,etcd2:2379,etcd3:2379
restapi:
  listen: 0.0.0.0:8008

# These settings only count at the first start. Afterwards, change them with `patronictl edit-config`.
bootstrap:
  dcs:
    # Another member takes over when the primary has been silent for `ttl` seconds.
    ttl: 20
    loop_wait: 2
    retry_timeout: 9
    # A write is only confirmed when two members have it, and only such a member can become the primary.
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters:
        # A long dump on a standby must not be cancelled.
        hot_standby_feedback: "on"
        wal_sender_timeout: 15s
        wal_receiver_timeout: 15s
  initdb: [data-checksums, {encoding: UTF8}]
  post_bootstrap: psql -v ON_ERROR_STOP=1 -f /first-start.sql

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/pg
  parameters: {unix_socket_directories: /var/run/postgresql}
  # A new member copies the data at once, and not after the next checkpoint.
  basebackup: {checkpoint: fast}
  authentication:
    # A restore replaces all other roles, and its own writes need replication meanwhile.
    superuser: {username: postgres}
    replication: {username: postgres}
  pg_hba:
    - local all all trust
    - host all all all scram-sha-256
    - host replication postgres all scram-sha-256
