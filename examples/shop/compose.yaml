# A web server with uploads, a worker, a migration and PostgreSQL. Copy this file for your own application.
# On a laptop: DB_PASSWORD=secret flotilla compose up -d --wait, and open https://shop.localhost.

x-app: &app
  build: .
  init: true
  environment:
    DB_PASSWORD: ${DB_PASSWORD:?choose a password for the database}

services:
  web:
    <<: *app
    command: node web.js
    volumes: ["uploads:/uploads"]
    x-ingress:
      - host: ${DOMAIN:-shop.localhost}
        port: 3000
    # A new version only gets requests once this check passes.
    healthcheck:
      test: [CMD, node, health.js]
      interval: 10s
      start_period: 30s
      start_interval: 1s
    deploy:
      # Unlike `restart`, this also restarts a server that hangs, once it is unhealthy.
      restart_policy: {condition: any}
      # Two versions can share the uploads. Never give these two keys to a database.
      update_config:
        order: start-first
        failure_action: rollback
    depends_on:
      migrate: {condition: service_completed_successfully}

  worker:
    <<: *app
    command: node worker.js
    restart: unless-stopped
    depends_on:
      migrate: {condition: service_completed_successfully}

  # The migration runs before each new version of web and worker, while the old version still serves.
  migrate:
    <<: *app
    command: node migrate.js
    depends_on:
      db: {condition: service_healthy}

  db:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_USER: app
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["data:/var/lib/postgresql/data"]
    # Without -h, the check would pass while the image is still creating the database.
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U app
      interval: 10s
      start_period: 5m
      start_interval: 1s

# In a cluster, turn x-standby on. A second server then gets a copy of each volume every minute.
volumes:
  data:
    # x-standby: {every: 1m}
  uploads:
    # x-standby: {every: 1m}
