# Short links. Both images are built from Dockerfiles of their own.
#
#   browser ─► web (nginx, a page made by esbuild) ─► api (Node) ─► volume
#
# `flotilla compose up -d --wait`, then open http://localhost:8083.
name: links

services:
  web:
    build: ./web
    ports:
      - "${LINKS_PORT:-8083}:80"
    depends_on:
      api:
        condition: service_healthy
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1/"]
      interval: 5s
      start_period: 10s
      start_interval: 200ms
    deploy:
      restart_policy: {condition: any}
    develop:
      watch:
        - {path: ./web, action: rebuild}

  api:
    build: ./api
    volumes:
      - data:/data
    healthcheck:
      test: [CMD, node, src/healthcheck.js]
      interval: 5s
      start_period: 10s
      start_interval: 200ms
    init: true
    deploy:
      restart_policy: {condition: any}
    develop:
      watch:
        - {path: ./api/src, action: sync+restart, target: /app/src}
        - {path: ./api/package-lock.json, action: rebuild}

volumes:
  data:
