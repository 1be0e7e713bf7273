services:
  redis:
    image: redis:8
    restart: unless-stopped
    # With --appendonly, every write reaches the volume, and so the backup.
    command: [redis-server, --appendonly, "yes", --requirepass, "${REDIS_PASSWORD:?}"]
    environment:
      REDISCLI_AUTH: ${REDIS_PASSWORD:?}
    # A push generates this variable, and stores it as a secret. On your own machine, it is in .env.
    x-generate: [REDIS_PASSWORD]
    volumes: ["redis-data:/data"]
    healthcheck: {test: "redis-cli ping | grep -q PONG", interval: 5s, start_period: 5m}
volumes:
  redis-data: {}
