services:
  {{service}}:
    environment:
      PGHOST: db
      PGUSER: app
      PGDATABASE: app
      PGPASSWORD: ${DB_PASSWORD:-}
