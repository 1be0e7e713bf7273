#!/bin/sh
# Installs the package that over-ssh.sh has put beside it, and removes that directory. The files beside it say what for:
#   to upgrade a node: NODE_ID, and NODE_UNLOCK_KEY for a manager with autolock
#   to add a node:     NODE_TOKEN, NODE_MANAGER, and optionally NODE_ADDRESS and the package's NODE_VERSION
#   to set up a server: NODE_SETUP, and the package's NODE_VERSION, or `keep` if the server has Flotilla
set -eu
here=${0%/*}
case $here in /var/tmp/flotilla.*) ;; *) echo "only over-ssh.sh runs this" >&2 && exit 1 ;; esac
. "$here/common.sh"
export PATH=$system_path
trap 'rm -rf "$here" ${unpacked:+"$unpacked"}' EXIT
trap 'exit 130' INT TERM HUP
unpacked=
fail() {
  echo "$(uname -n): $*" >&2
  exit 1
}
join_at() {
  address=$(cat "$here/NODE_ADDRESS")
  "$1" swarm join --token "$(cat "$here/NODE_TOKEN")" ${address:+"--advertise-addr=$address"} "$2"
}
# A manager behind NAT only knows its private address, but this login comes from its public one.
join_with() {
  manager=$(cat "$here/NODE_MANAGER")
  join_at "$1" "$manager" && return
  case $origin in *:*) seen=[$origin]:${manager##*:} ;; *) seen=$origin:${manager##*:} ;; esac
  [ -n "$origin" ] && [ "$seen" != "$manager" ] || exit 1
  [ "$("$1" info --format '{{.Swarm.LocalNodeState}}')" = inactive ] || exit 1
  echo "$(uname -n): trying the address that this login comes from, $seen" >&2
  join_at "$1" "$seen"
}
# Prints what `doctor` finds wanting, and fails if a requirement is missing.
check_with() {
  "$1" info >/dev/null || true
  report=$("$1" doctor) && status=0 || status=$?
  # One server needs no WireGuard, and the second line of that check is its fix.
  [ ! -s "$here/NODE_SETUP" ] || report=$(printf '%s\n' "$report" | sed '/^! WireGuard/{N;d;}')
  printf '%s\n' "$report" | grep -v '^✔' || true
  return $status
}
# start_at_boot [sudo]
start_at_boot() {
  has_systemd && ! systemctl is-enabled --quiet flotilla.service || return 0
  echo "$(uname -n): enabling flotilla.service"
  "$@" systemctl enable --quiet --now flotilla.service || echo "warning: Flotilla does not start at boot" >&2
}
install_deb() {
  has apt-get || fail "this machine has no apt-get; use the tarball"
  apt_get update || true
  apt_get install -y --reinstall --allow-downgrades --no-remove -o APT::Sandbox::User=root "$1"
}
# Completes the work of a dpkg that was interrupted, without which apt installs nothing.
complete_dpkg() {
  has apt-get && [ -n "$(dpkg --audit; ls /var/lib/dpkg/updates)" ] || return 0
  echo "$(uname -n): completing the unfinished work of dpkg"
  with_apt_lock dpkg --configure --pending --force-confold || true
  [ -z "$(dpkg --audit)" ] || apt_get install -y --fix-broken --no-remove --no-install-recommends || true
}

# sudo drops the variables of ssh, so the address is passed on as an argument.
origin=${1:-${SSH_CONNECTION:-}}
origin=${origin%% *}
if [ "$(id -u)" != 0 ]; then
  # A member of the group needs no sudo for a server that is set up.
  if [ -e "$here/keep" ] && id -nG | tr ' ' '\n' | grep -qx flotilla; then
    if has haproxy && flotilla info >/dev/null 2>&1 && check_with flotilla; then
      start_at_boot sudo
      exit
    fi
    has haproxy && lack='the installation is incomplete' || lack='HAProxy is not installed'
    echo "$(uname -n): $lack, so this needs sudo" >&2
  fi
  command -v sudo >/dev/null || fail "log in as root, or install sudo"
  sudo sh "$0" "$origin"
  exit
fi
cd /
# An installation whose connection was lost may still run. The daemon must not inherit the lock.
if [ "${2:-}" != locked ]; then
  lock=/run/flotilla-install.lock
  flock -n $lock true || echo "$(uname -n): waiting for another installation of Flotilla" >&2
  exec flock -o $lock sh "$0" "$origin" locked
fi

# Nothing is installed on a machine that is not the one meant.
if [ -s "$here/NODE_ID" ]; then
  id=$(flotilla info --format '{{.Swarm.NodeID}}') || fail "Flotilla does not answer here"
  [ "$id" = "$(cat "$here/NODE_ID")" ] || fail "this machine is not node $(cat "$here/NODE_ID")"
elif [ -s "$here/NODE_SETUP" ]; then
  case $(flotilla info --format '{{.Swarm.LocalNodeState}} {{.ServerVersion}}' 2>/dev/null || true) in
    # A locked manager runs, but gives no answer.
    '') [ ! -d "$here/copy" ] || ! has flotilla || ! daemon_pid >/dev/null ||
      fail "Flotilla runs here, but does not answer; see: flotilla info" ;;
    inactive* | *" $(cat "$here/NODE_VERSION")") ;;
    *) [ -e "$here/keep" ] || fail "this machine is part of a swarm, whose nodes are upgraded in order: flotilla swarm upgrade" ;;
  esac
elif command -v flotilla >/dev/null; then
  state=$(flotilla info --format '{{.Swarm.LocalNodeState}}') || fail "Flotilla is installed here, but does not answer"
  if [ "$state" != inactive ]; then
    version=$(cat "$here/NODE_VERSION")
    [ -z "$version" ] || [ "$version" = "$(flotilla info --format '{{.ServerVersion}}')" ] ||
      fail "this machine is already part of a swarm; to leave it, run there: flotilla swarm leave"
    # An earlier attempt may have come this far. The command refuses another swarm, role or address.
    join_with flotilla
    exit
  fi
fi

if [ -s "$here/NODE_SETUP" ] && [ "${SUDO_USER:-root}" != root ]; then
  getent group flotilla >/dev/null || groupadd --system flotilla
  usermod -aG flotilla "$SUDO_USER"
  echo "$SUDO_USER is now in the group flotilla, which is equivalent to root."
fi
[ -s "$here/NODE_ID" ] || complete_dpkg

flotilla=/usr/bin/flotilla
if [ -e "$here/keep" ]; then
  flotilla=flotilla
  # This completes an installation that was interrupted. The checks below report what is still missing.
  flotilla doctor --fix >/dev/null || true
elif [ -e "$here/flotilla.deb" ]; then
  install_deb "$here/flotilla.deb"
elif [ -d "$here/copy" ] && [ -s "$here/NODE_TOKEN" ] && has_debian_package; then
  echo "$(uname -n) keeps its Debian package: $($flotilla --version)"
else
  # /var/tmp may forbid running programs. A power cut may have left this directory.
  unpacked=$prefix.unpacked
  rm -rf $unpacked
  mkdir -p /opt && mkdir -m 700 $unpacked
  if [ -d "$here/copy" ]; then cp -R "$here/copy/." $unpacked; else
    tar -x -o -z -f "$here/flotilla.tar.gz" -C $unpacked --strip-components=1
  fi
  if has_debian_package; then
    # The machine stays with dpkg, which a laptop may lack.
    deb=$(TMPDIR=$here PACKAGE_FORMATS=deb PACKAGE_LEVEL=1 $unpacked/packaging/build.sh "$here" "$(dpkg --print-architecture)")
    install_deb "$deb"
  else
    flotilla=$prefix/bin/flotilla
    $unpacked/packaging/install.sh
  fi
fi

if [ -s "$here/NODE_SETUP" ]; then
  start_at_boot
  has haproxy || fail "HAProxy is not installed, so no domain would work"
  check_with $flotilla
elif [ -s "$here/NODE_TOKEN" ]; then
  join_with $flotilla
elif [ -s "$here/NODE_UNLOCK_KEY" ]; then
  $flotilla swarm unlock <"$here/NODE_UNLOCK_KEY"
fi
