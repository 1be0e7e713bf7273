# Two services that find each other by name: a counter in Redis, shown by Node on http://localhost:8082.
name: counter
services:
  web:
    image: node:26-slim
    command: [node, /app/server.js]
    volumes: ["./app:/app:ro"]
    ports: ["8082:3000"]
    depends_on: [cache]
    init: true
    # So that `up --wait` returns when it answers, not when it was started.
    healthcheck:
      test: [CMD, node, -e, "require('net').connect(3000).on('connect', () => process.exit(0)).on('error', () => process.exit(1))"]
      interval: 5s
      start_period: 10s
      start_interval: 200ms
  cache:
    image: redis:8
    volumes: [data:/data]

volumes:
  data:
