#!/bin/sh
# Debian's package of HAProxy starts a service of its own, which Flotilla does not use. This stops and disables it,
# unless somebody has configured it.
set -eu
. "${0%/*}/common.sh"
PATH=$PATH:$system_path

has dpkg && changed=$(dpkg --verify haproxy 2>/dev/null) || exit 0
case $changed in *' /etc/'*) exit 0 ;; esac
[ ! -e /etc/systemd/system/haproxy.service ] && [ ! -e /etc/systemd/system/haproxy.service.d ] || exit 0

! has systemctl || systemctl disable --quiet haproxy.service 2>/dev/null || true
if has_systemd; then
  systemctl stop haproxy.service || true
else
  update-rc.d haproxy disable 2>/dev/null || true
  service haproxy stop >/dev/null 2>&1 || true
fi
