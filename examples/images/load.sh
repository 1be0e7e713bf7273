#!/bin/bash
# Gives the daemon the base images of the examples under their names on Docker Hub, unless it has such an image. Then
# the examples need neither the registry on loopback nor a setting, also after a reboot.
set -euo pipefail
cd "$(dirname "$0")/../.."
registry=${FLOTILLA_TEST_MIRROR:-$(examples/images/registry.sh url)}

names() {
  printf '%s\n' busybox nginx
  sed -nE 's/^ *(image:|FROM) +([a-z]+(:[^ ]+)?)( .*)?$/\2/p' examples/*/compose*.yaml $(find examples/*/ -name Dockerfile)
}

for name in $(names | sort -u); do
  [[ $name == *:* ]] || name+=:latest
  # The local Debian image may be another version than an example asks for, so it is not loaded.
  [[ $name != debian:* ]] || continue
  # Other names are stages of a Dockerfile, or images that an example builds.
  curl -fs -o /dev/null "$registry/v2/library/${name%:*}/tags/list" || continue
  ! bin/flotilla image inspect "$name" >/dev/null 2>&1 || continue
  served=${registry#http://}/library/$name
  bin/flotilla pull --quiet "$served" >/dev/null
  bin/flotilla tag "$served" "$name"
  bin/flotilla rmi "$served" >/dev/null
done
