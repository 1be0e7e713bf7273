#!/bin/bash
# Succeeds if tests can start containers on this machine, and installs the packages for that. Otherwise, the last line
# of its output is the reason.
set -uo pipefail
cd "$(dirname "$0")/.."
refuse() { echo "$1"; exit 1; }

if ! unshare --net --mount --pid --fork --mount-proc true 2>/dev/null; then
  [ "$(id -u)" = 0 ] || refuse 'containers need root; run make with sudo'
  refuse 'root may not create namespaces here; use a virtual machine, or a container with --privileged'
fi
packaging/dependencies.sh 2>&1 && scripts/need.sh tini=tini slirp4netns=slirp4netns 2>&1 || exit 1
export FLOTILLA_TEST_MIRROR=
scripts/isolated.sh true 2>&1 || exit 1
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
found=$(FLOTILLA_ROOT=$dir FORCE_COLOR= NO_COLOR=1 scripts/isolated.sh flotilla doctor 2>&1)
# If doctor itself is broken, the tests run and show that.
if lack=$(grep -m 1 '^✘' <<<"$found"); then refuse "$lack"; fi
