#!/bin/sh
# Installs the programs that Flotilla needs and this machine lacks, with apt-get or dnf.
set -eu
. "${0%/*}/common.sh"
PATH=$system_path:/usr/libexec/podman
check_nft
missing=
need() { missing="$missing $1"; }

has crun || has runc || need crun
# crun before 1.9 refuses a hybrid cgroup layout; runc accepts it.
[ ! -d /sys/fs/cgroup/unified ] || has runc || need runc
# Node.js needs this library.
ldconfig -p | grep -qF libatomic.so.1 || if has apt-get; then need libatomic1; else need libatomic; fi
has conmon || need conmon
has nft || need nftables
has ip || if has apt-get; then need iproute2; else need iproute; fi
[ -e /etc/ssl/certs/ca-certificates.crt ] || [ -e /etc/pki/ca-trust ] || need ca-certificates
if [ "$(cat /sys/module/apparmor/parameters/enabled 2>/dev/null)" = Y ]; then has apparmor_parser || need apparmor; fi
# Encrypts between the nodes of a cluster, if the kernel can't.
if has apt-get && [ ! -d /sys/module/wireguard ] && ! modinfo wireguard >/dev/null 2>&1; then
  has wireguard-go || need wireguard-go
fi

# Only some features need these, and not every distribution has restic or catatonit.
optional=
has docker-init || has tini-static || has catatonit || if has apt-get; then optional=" tini"; else optional=" catatonit"; fi
# A machine with Docker has runc already, but crun starts containers much sooner.
has crun || ! has runc || optional="$optional crun"
has haproxy || optional="$optional haproxy"
has rsync || optional="$optional rsync"
has restic || optional="$optional restic"
has nsupdate || if has apt-get; then optional="$optional bind9-dnsutils"; else optional="$optional bind-utils"; fi
has git || optional="$optional git"
has setpriv || optional="$optional util-linux"

[ -n "$missing$optional" ] || exit 0
if ! has apt-get && ! has dnf; then
  [ -z "$missing" ] || fail "install these with your package manager:$missing"
  exit 0
fi
as_root
echo "installing$missing$optional"
install() {
  if has apt-get; then
    apt_get install -y --no-install-recommends "$@" >/dev/null
  else
    dnf install -y -q "$@"
  fi
}
# One unreachable source is no reason to give up: the installation says what it can't find.
! has apt-get || apt_get update || true
[ -z "$missing" ] || install $missing
check_nft
for one in $optional; do
  install "$one" || echo "warning: $one was not installed; flotilla doctor says what needs it" >&2
  [ "$one" != haproxy ] || "$home/packaging/idle-haproxy.sh"
done
