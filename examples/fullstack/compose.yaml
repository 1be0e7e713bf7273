# A full-stack application: nginx in front, a Node API, PostgreSQL, Redis, a worker.
#
#   browser ─► web ─► api ─► db
#              (front)  └──► cache ◄── worker ─► db
#                         (back)
#
# `flotilla compose up -d --wait`, then open http://localhost:8080.
name: fullstack

x-app: &app
  image: node:26-slim
  working_dir: /app
  volumes:
    - ./app:/app:ro
  secrets: [db_password]
  environment: &app-environment
    DB_HOST: db
    DB_USER: ${DB_USER:-notes}
    DB_NAME: ${DB_NAME:-notes}
    DB_PASSWORD_FILE: /run/secrets/db_password
    CACHE_HOST: cache
  init: true
  restart: unless-stopped
  stop_grace_period: 5s

services:
  web:
    image: nginx:stable
    ports:
      - "${WEB_PORT:-8080}:80"
    configs:
      - source: nginx
        target: /etc/nginx/conf.d/default.conf
    volumes:
      - ./web:/usr/share/nginx/html:ro
    networks: [front]
    depends_on:
      api:
        condition: service_healthy
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1/health"]
      interval: 5s
      start_interval: 200ms
      start_period: 10s
    deploy:
      restart_policy: {condition: any}

  api:
    <<: *app
    command: [node, api.js]
    expose: ["3000"]
    environment:
      <<: *app-environment
      TITLE: ${TITLE:?give the application a title in .env}
    networks:
      front:
      back:
        aliases: [backend]
    depends_on:
      db:
        condition: service_healthy
      cache:
        condition: service_healthy
      migrate:
        condition: service_completed_successfully
    healthcheck:
      test: [CMD, node, healthcheck.js]
      interval: 5s
      timeout: 10s
      retries: 3
      start_period: 20s
      start_interval: 300ms
    deploy:
      restart_policy: {condition: any}
      resources:
        limits:
          memory: 256M

  worker:
    <<: *app
    command: [node, worker.js]
    networks: [back]
    depends_on:
      cache:
        condition: service_started
      migrate:
        condition: service_completed_successfully

  # Runs once; what needs the tables waits until it has ended well.
  migrate:
    image: postgres:15
    command: [psql, -v, ON_ERROR_STOP=1, -f, /migrations/schema.sql]
    entrypoint: [/bin/sh, -c, 'PGPASSWORD=$$(cat /run/secrets/db_password) exec "$$@"', --]
    environment:
      PGHOST: db
      PGUSER: ${DB_USER:-notes}
      PGDATABASE: ${DB_NAME:-notes}
    configs:
      - source: schema
        target: /migrations/schema.sql
    secrets: [db_password]
    networks: [back]
    depends_on:
      db:
        condition: service_healthy

  db:
    image: postgres:15
    environment:
      POSTGRES_USER: ${DB_USER:-notes}
      POSTGRES_DB: ${DB_NAME:-notes}
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes:
      - db-data:/var/lib/postgresql/data
    networks: [back]
    shm_size: 128m
    healthcheck:
      test: [CMD-SHELL, 'pg_isready -h 127.0.0.1 -U "$$POSTGRES_USER" -d "$$POSTGRES_DB"']
      interval: 5s
      timeout: 3s
      retries: 5
      start_period: 60s
      start_interval: 300ms
    stop_grace_period: 30s
    restart: unless-stopped

  cache:
    image: redis:8
    command: [redis-server, --appendonly, "yes", --save, ""]
    volumes:
      - cache-data:/data
    networks: [back]
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 5s
      timeout: 3s
      retries: 5
      start_period: 10s
      start_interval: 200ms
    restart: unless-stopped

networks:
  # What the browser's side can reach. The database is not in it.
  front:
  back:
    internal: true

volumes:
  db-data:
  cache-data:

configs:
  nginx:
    file: ./web/nginx.conf
  schema:
    file: ./db/schema.sql

secrets:
  db_password:
    file: ./secrets/db_password.txt
