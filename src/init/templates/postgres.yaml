services:
  db:
    image: postgres:17-trixie
    restart: unless-stopped
    # Many applications demand TLS, so the server offers it with a self-signed certificate.
    command:
      - sh
      - -c
      - |
        openssl req -x509 -nodes -days 3650 -subj /CN=db -keyout /run/db.key -out /run/db.crt 2>/dev/null &&
          chown postgres /run/db.key && set -- --ssl=on --ssl_key_file=/run/db.key --ssl_cert_file=/run/db.crt
        exec docker-entrypoint.sh postgres "$$@"
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: app
      PGUSER: app
      POSTGRES_PASSWORD: ${DB_PASSWORD:?}
    # A push generates this variable, and stores it as a secret. On your own machine, it is in .env.
    x-generate: [DB_PASSWORD]
    volumes: ["db-data:/var/lib/postgresql/data"]
    shm_size: 128m
    stop_grace_period: 1m
    healthcheck:
      # It logs in over the network, like the application. The image asks for no password on 127.0.0.1.
      test: PGPASSWORD=$$POSTGRES_PASSWORD psql -w -h "$$(hostname)" -U "$$POSTGRES_USER" -d "$$POSTGRES_DB" -c ''
      interval: 5s
      start_period: 5m
volumes:
  db-data:
    # A backup saves a dump, which also suits a later version of PostgreSQL.
    x-backup: postgres
