services:
  db:
    image: mariadb:11.4
    restart: unless-stopped
    environment:
      MARIADB_USER: app
      MARIADB_DATABASE: app
      MARIADB_PASSWORD: ${DB_PASSWORD:?}
      MARIADB_ROOT_PASSWORD: ${DB_ROOT_PASSWORD:?}
    # A push generates these variables, and stores them as secrets. On your own machine, they are in .env.
    x-generate: [DB_PASSWORD, DB_ROOT_PASSWORD]
    volumes: ["db-data:/var/lib/mysql"]
    stop_grace_period: 1m
    healthcheck:
      # It logs in over the network, like the application.
      test: MYSQL_PWD=$$MARIADB_PASSWORD mariadb -h "$$(hostname)" -u "$$MARIADB_USER" -e 'do 1' "$$MARIADB_DATABASE"
      interval: 5s
      start_period: 5m
volumes:
  db-data:
    # A backup saves a dump, which also suits a later version of MariaDB.
    x-backup: mariadb
