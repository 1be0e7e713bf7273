#!/bin/bash
# need.sh [PROGRAM[|PROGRAM…]=PACKAGE | /FILE=PACKAGE]…: installs each Debian package whose program or file is
# missing. Needs root if any is missing.
set -euo pipefail
packages=()
is_there() {  # any of the names, a|b|c
  local one
  local IFS='|'
  for one in $1; do
    if [[ $one == /* ]]; then [ ! -e "$one" ] || return 0; elif command -v "$one" >/dev/null 2>&1; then return 0; fi
  done
  return 1
}
for pair in "$@"; do is_there "${pair%=*}" || packages+=("${pair##*=}"); done
[ ${#packages[@]} -gt 0 ] || exit 0
if ! command -v apt-get >/dev/null; then
  echo "missing: ${packages[*]}; these are Debian's packages, and this machine has no apt-get" >&2
  exit 1
fi
if [ "$(id -u)" != 0 ]; then
  echo "missing: ${packages[*]}; run: sudo apt-get install -y ${packages[*]}" >&2
  exit 1
fi
# Test files run at the same time, and apt doesn't wait for its turn.
exec 9>/run/lock/flotilla-need
flock 9
echo "installing ${packages[*]}"
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq 9>&-
# These packages would start a service that closes or opens this machine's ports. The tests start their own, in a
# namespace.
units=()
[[ " ${packages[*]} " != *" firewalld "* ]] || units+=(firewalld.service)
[[ " ${packages[*]} " != *" openssh-server "* ]] || units+=(ssh.service ssh.socket)
[[ " ${packages[*]} " != *" haproxy "* ]] || units+=(haproxy.service)
[[ " ${packages[*]} " != *" etcd-server "* ]] || units+=(etcd.service)
[[ " ${packages[*]} " != *" prometheus "* ]] || units+=(prometheus.service)
[[ " ${packages[*]} " != *" knot "* ]] || units+=(knot.service)
[[ " ${packages[*]} " != *" containerd "* ]] || units+=(containerd.service)
[[ " ${packages[*]} " != *" rsyslog "* ]] || units+=(rsyslog.service)
if [ ${#units[@]} -gt 0 ] && command -v systemctl >/dev/null; then
  systemctl mask --quiet "${units[@]}"
  trap 'systemctl unmask --quiet "${units[@]}"; systemctl disable --quiet "${units[@]}"' EXIT
fi
apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null 9>&-
# Debian's registry package starts a service that listens on all addresses. Disable it: the tests start their own
# on loopback.
if [[ " ${packages[*]} " == *" docker-registry "* ]] && [ -d /run/systemd/system ]; then
  systemctl disable --quiet --now docker-registry.service || true
fi
