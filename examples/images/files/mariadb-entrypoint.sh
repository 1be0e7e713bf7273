#!/bin/bash
# Creates the accounts and the database at the first start, on a temporary server without a network.
# Like the official image, it skips all of that as soon as the directory `mysql` exists.
set -eo pipefail
data=/var/lib/mysql

start_temporary_server() {
  "$@" --skip-networking &
  until mariadb-admin -u root ping >/dev/null 2>&1; do
    kill -0 $!
    sleep 0.2
  done
}

stop_temporary_server() {
  kill $!
  wait
}

first_statements() {
  local root=${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD} check
  [ -z "$MARIADB_ROOT_PASSWORD_FILE" ] || root=$(<"$MARIADB_ROOT_PASSWORD_FILE")
  root=${root:-$(</proc/sys/kernel/random/uuid)}
  check=$(</proc/sys/kernel/random/uuid)
  printf '[mariadb-client]\nuser=healthcheck\npassword=%s\n' "$check" >$data/.my-healthcheck.cnf
  echo "drop user if exists root@'127.0.0.1', root@'::1'; set password = password('${root//\'/\'\'}');"
  echo "grant all on *.* to root@'%' identified by '${root//\'/\'\'}' with grant option;"
  for host in 127.0.0.1 localhost; do echo "create user healthcheck@'$host' identified by '$check';"; done
  [ -z "$MARIADB_DATABASE" ] || echo "create database $MARIADB_DATABASE; use $MARIADB_DATABASE;"
  [ -z "$MARIADB_USER" ] || echo "grant all on $MARIADB_DATABASE.* to $MARIADB_USER identified by '$MARIADB_PASSWORD';"
  cat /docker-entrypoint-initdb.d/*.sql 2>/dev/null || true
}

if [ "${1:0:1}" = - ]; then set -- mariadbd "$@"; fi
if [ "$1" = mariadbd ]; then
  set -- "$@" --user=mysql
  install -d -o mysql /run/mysqld $data
  if [ ! -d $data/mysql ]; then
    mariadb-install-db --user=mysql --datadir=$data --skip-test-db --skip-name-resolve \
      --auth-root-authentication-method=normal
    start_temporary_server "$@"
    first_statements | mariadb -u root
    stop_temporary_server
  elif [ -n "$MARIADB_AUTO_UPGRADE" ]; then
    start_temporary_server "$@" --skip-grant-tables
    mariadb-upgrade --upgrade-system-tables
    stop_temporary_server
  fi
fi
exec "$@"
