# PostgreSQL on three nodes, with automatic failover. README.md shows how an application includes this file.
x-common: &common
  build: .
  restart: unless-stopped
  init: true

services:
  # The application connects to db:5432. HAProxy asks Patroni which member is the primary.
  db:
    <<: *common
    command: haproxy -f /haproxy.cfg
    configs: [haproxy.cfg]
    networks: [default, db-members]
    depends_on: [pg]
    # It stays healthy during a failover, so that it gets connections as soon as there is a primary.
    # The pause gives HAProxy time for its first checks.
    healthcheck:
      {test: sleep 3 && pg_isready -h 127.0.0.1, interval: 10s, retries: 9, start_period: 10m, start_interval: 1s}
    deploy: {replicas: 2}

  pg:
    <<: *common
    command: patroni /patroni.yml
    configs: [patroni.yml, first-start.sql]
    hostname: pg{{.Task.Slot}}
    networks: [db-members]
    depends_on: [etcd]
    environment:
      PATRONI_NAME: pg{{.Task.Slot}}
      PATRONI_RESTAPI_CONNECT_ADDRESS: pg{{.Task.Slot}}:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: pg{{.Task.Slot}}:5432
      PATRONI_SUPERUSER_PASSWORD: ${DB_ADMIN_PASSWORD:?}
      PATRONI_REPLICATION_PASSWORD: ${DB_ADMIN_PASSWORD:?}
      # With this, a restore logs in to the primary.
      POSTGRES_PASSWORD: ${DB_ADMIN_PASSWORD:?}
      APP_PASSWORD: ${DB_PASSWORD:?}
    # A push generates these variables, and stores them as secrets.
    x-generate: [DB_PASSWORD, DB_ADMIN_PASSWORD]
    volumes: ["pg:/data"]
    shm_size: 128m
    stop_grace_period: 1m
    # A member is healthy if it is the primary, or gets the primary's changes. An update waits for that.
    healthcheck:
      test: >-
        curl -s -m 5 127.0.0.1:8008/patroni | grep -qE '"role": "primary"|"replication_state": "streaming"'
      interval: 10s
      retries: 6
      start_period: 1h
      start_interval: 2s
    deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}

  # The members of Patroni elect their primary here.
  etcd:
    <<: *common
    command: bash /start-etcd.sh
    configs: [start-etcd.sh]
    hostname: etcd{{.Task.Slot}}
    networks: [db-members]
    volumes: ["etcd:/data"]
    healthcheck: {test: etcdctl endpoint health, interval: 10s, retries: 6, start_period: 10m, start_interval: 2s}
    deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}

networks:
  # Patroni and etcd have no passwords, so the application is not on their network.
  db-members:

volumes:
  pg:
    name: ${COMPOSE_PROJECT_NAME}_pg-{{.Task.Slot}}
    x-backup: {recipe: postgres, replicated: true}
  etcd:
    name: ${COMPOSE_PROJECT_NAME}_etcd-{{.Task.Slot}}
    # A restore empties each volume that has a dump. This one loads nothing, so etcd forgets the former database.
    x-backup:
      dump: |
        etcdctl snapshot save /tmp/etcd.db >/tmp/etcd.log 2>&1 || { cat /tmp/etcd.log >&2; exit 1; }
        cat /tmp/etcd.db
      load: cat >/dev/null
      replicated: true

configs:
  first-start.sql: {file: ./first-start.sql}
  haproxy.cfg: {file: ./haproxy.cfg}
  patroni.yml: {file: ./patroni.yml}
  start-etcd.sh: {file: ./start-etcd.sh}
