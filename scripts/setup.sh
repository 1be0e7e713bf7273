#!/bin/bash
# Installs Flotilla's dependencies on Debian or Ubuntu, builds Flotilla, and puts `flotilla` on the PATH: with systemd,
# a copy with the service, otherwise a link to the checkout. It can be run again.
set -euo pipefail
cd "$(dirname "$0")/.."

packaging/dependencies.sh
scripts/need.sh curl=curl

make --no-print-directory build
# The command keeps its compiled code, so that its first use is as fast as later ones.
for file in examples/*/compose.yaml; do bin/flotilla compose -f "$file" config >/dev/null 2>&1 || true; done

[ "$(id -u)" = 0 ] || exit 0
if [ -x /usr/lib/flotilla/bin/flotilla ]; then
  echo "flotilla on the PATH stays that of the Debian package; this checkout's is $PWD/bin/flotilla"
elif [ -d /run/systemd/system ]; then
  "$(packaging/find-node.sh)" build/share.ts
  packaging/install.sh --no-start
else
  ln -sfn "$PWD/bin/flotilla" /usr/local/bin/flotilla
  packaging/docker-link.sh add
fi
found=$(bin/flotilla doctor 2>&1) && { echo "$found"; exit 0; }
# A worker that has no contact with its managers is installed all the same.
[ "$(grep -o '^✘ [^:]*' <<<"$found")" != '✘ cluster' ] || { echo "$found"; exit 0; }
printf '%s\n\n%s\n' "$found" "Containers can't run on this machine:"
awk '/^[^ ]/ { has_failed = /^✘/ } has_failed' <<<"$found"
unshare --net --mount true 2>/dev/null ||
  echo 'Root may not create namespaces here. Use a virtual machine, or start this container with --privileged.'
exit 1
