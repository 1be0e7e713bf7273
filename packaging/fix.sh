#!/bin/sh
# `flotilla doctor --fix`: installs the programs that are missing and, where systemd runs, the group and the service.
set -eu
. "${0%/*}/common.sh"
is_newer() { [ "$(printf '%s\n' "$(version_of "$home")" "$(version_of "$prefix")" | sort -V | tail -n 1)" != "$(version_of "$prefix")" ]; }
is_complete() { [ -e /etc/systemd/system/flotilla.service ] && getent group flotilla >/dev/null; }

if has_systemd && ! has_debian_package; then
  # The service runs a copy of an npm package or a checkout, which a newer version replaces.
  if is_newer; then exec "$home/packaging/install.sh"; fi
  is_complete || exec "$prefix/packaging/install.sh"
fi
exec "$home/packaging/dependencies.sh"
