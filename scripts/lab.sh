#!/bin/bash
# lab.sh main NODES | lab.sh demo STORE | lab.sh soak MINUTES SEED | lab.sh limits|standby|networks/main [NAME,…] |
# lab.sh apps/main|first-hour/main [NAME,…] | lab.sh faults [--minutes=N] [--faults=N] [--seed=N] [--only=NAME,…] [--release=COMMIT] |
# lab.sh mounts/main [--seeds=N] [--seed=N] [--only=WAY,…] [--steps=NAME,…] [--files=DIR] [--release=COMMIT] |
# lab.sh restarts ROUNDS [BURNERS] | lab.sh week|routes|kubernetes: simulates the machines of a cluster on this one,
# with the examples' base images available. FLOTILLA_TEST_MIRROR names a registry that has them already. Needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/node_modules/.bin:$PATH
packaging/dependencies.sh >&2
scripts/need.sh docker-registry=docker-registry tini=tini unshare=util-linux rsync=rsync restic=restic >&2
[ -n "${FLOTILLA_TEST_MIRROR:-}" ] || node examples/images/build.ts >&2
if [ "$1" = apps/main ] && [ "${2-}" != company ] && [ -z "${FLOTILLA_TEST_MIRROR:-}" ]; then
  node examples/images/build.ts mariadb wordpress rabbitmq eclipse-mosquitto prometheus >&2
fi
if [ "$1" = first-hour/main ]; then
  scripts/need.sh curl=curl git=git /usr/sbin/haproxy=haproxy pebble=pebble >&2
  [ -n "${FLOTILLA_TEST_MIRROR:-}" ] || node examples/images/build.ts python >&2
fi
more=()
if [ "$1" = apps/main ]; then scripts/need.sh curl=curl mkfs.ext4=e2fsprogs >&2; fi
if [ "$1" = restarts ]; then scripts/need.sh curl=curl >&2; fi
if [ "$1" = mounts/main ]; then scripts/need.sh git=git >&2; fi
if [ "$1" = kubernetes ]; then
  scripts/need.sh curl=curl openssl=openssl etcd=etcd-server iptables=iptables containerd=containerd runc=runc \
    /usr/lib/cni/ptp=containernetworking-plugins >&2
fi
if [ "$1" = networks/main ]; then
  scripts/need.sh curl=curl /usr/sbin/haproxy=haproxy faketime=faketime vde_switch=vde-switch \
    wirefilter=vde-wirefilter /usr/sbin/sshd=openssh-server sudo=sudo >&2
  more=("$(dpkg -L libfaketime | grep 'libfaketimeMT\.so')")
fi
if [ "$1" = week ]; then
  scripts/need.sh curl=curl git=git ssh-keygen=openssh-client /usr/sbin/haproxy=haproxy >&2
fi
if [ "$1" = routes ]; then
  scripts/need.sh curl=curl /usr/sbin/haproxy=haproxy htpasswd=apache2-utils pebble=pebble lego=lego knotd=knot >&2
fi
if [ "$1 ${2-}" = 'demo etcd' ]; then
  scripts/need.sh etcd=etcd-server etcdctl=etcd-client openssl=openssl >&2
fi
if [ "$1" = faults ] || [ "$1" = soak ]; then
  scripts/need.sh mkfs.ext4=e2fsprogs curl=curl pgrep=procps faketime=faketime \
    vde_switch=vde-switch wirefilter=vde-wirefilter knotd=knot nsupdate=bind9-dnsutils >&2
  more=("$(dpkg -L libfaketime | grep 'libfaketimeMT\.so')")
fi
exec node "test/lab/$1.ts" "${FLOTILLA_TEST_MIRROR:-$(examples/images/registry.sh url)}" "${@:2}" "${more[@]}"
