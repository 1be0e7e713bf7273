#!/bin/bash
# Deploys a site with each database that `--with` adds, and takes a row through a backup and a restore. It uses the
# `flotilla` on the PATH, and so the real images of Docker Hub, unless its daemon has a mirror.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export DOCKER_CONFIG=$work/docker RESTIC_REPOSITORY=$work/restic RESTIC_PASSWORD=only-for-this-run

postgres() { flotilla exec db psql -U app -Atc "$1"; }
mariadb() { flotilla exec db sh -c 'mariadb -u app -p"$MARIADB_PASSWORD" app -Ne "$0"' "$1"; }

for database in postgres mariadb; do
  mkdir "$work/try-$database"
  cd "$work/try-$database"
  echo '{"scripts": {"start": "node server.js"}}' >package.json
  echo 'require("http").createServer((_, response) => response.end("hello")).listen(process.env.PORT)' >server.js
  flotilla deploy --with "$database" --with redis
  $database 'create table orders as select 7 as id'
  flotilla backup create --init
  $database 'delete from orders'
  flotilla backup restore
  test "$($database 'select id from orders')" = 7
  flotilla app rm --force
done </dev/null
echo 'The databases have kept their rows.'
