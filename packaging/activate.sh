#!/bin/sh
# activate.sh first|again: the last step of every installation. Creates the group, and replaces a running daemon with
# this version; containers keep running. The first installation also enables and starts the service.
set -eu
. "${0%/*}/common.sh"
PATH=$PATH:$system_path

getent group flotilla >/dev/null || groupadd --system flotilla
rm -f "$home/.cache/node-26"
"$home/packaging/find-node.sh" >/dev/null
"$home/packaging/docker-link.sh" add || true

# Debian's way to forbid starting services, as in an image that is being built.
may_start() { [ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d flotilla.service start; }

# The new daemon gets the environment of the one that a command had started: its proxies, for example.
replace_daemon() {
  environment=$(mktemp)
  trap 'rm -f "$environment"' EXIT
  { cat "/proc/$1/environ" && printf '%s\0' "$home/bin/flotilla" info; } >"$environment"
  end_daemon TERM 30 || fail "the daemon (process $1) does not end; kill it, and the next command starts the new one"
  # A locked manager refuses the command, but runs.
  said=$(xargs -0 -a "$environment" env -i 2>&1) || daemon_pid >/dev/null || fail "the new daemon does not start: $said"
}

! has_systemd || systemctl daemon-reload
if [ "$1" = first ] && has systemctl; then systemctl enable --quiet flotilla.service || true; fi
if has_systemd && { systemctl is-active --quiet flotilla || { systemctl is-enabled --quiet flotilla && may_start; }; }; then
  systemctl restart flotilla.service || fail "the service does not start; see: journalctl -u flotilla -n 20"
elif pid=$(daemon_pid); then
  replace_daemon "$pid"
fi
restart_users_daemons
# `flotilla setup` has added its user to the group.
[ "$1" != first ] || [ "${SUDO_USER:-root}" = root ] || id -nG "$SUDO_USER" 2>/dev/null | grep -qw flotilla ||
  echo 'To use Flotilla without sudo, which is equivalent to root: sudo usermod -aG flotilla $USER, then log in again.'
