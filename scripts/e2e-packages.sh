#!/bin/bash
# Installs the programs of the end-to-end tests; with SUITE=short, only those of `make test`. All are installed before
# the first test, because some tests use this machine's /usr and /var as a layer.
set -euo pipefail
cd "$(dirname "$0")/.."
# Some tests run the cached programs and images as other users. Flotilla makes this directory for root alone, if it
# comes first; its own subdirectories stay private.
[ "$(id -u)" != 0 ] || install -d -m 755 /var/cache/flotilla
# The compiler and the static C library build the probes that try to escape from a container.
scripts/need.sh apt-get=apt docker-registry=docker-registry ssh-agent=openssh-client cc=gcc \
  /usr/include/stdio.h=libc6-dev pgrep=procps iptables-legacy=iptables wireguard-go=wireguard-go ping=iputils-ping \
  conntrack=conntrack skopeo=skopeo rsync=rsync restic=restic pebble=pebble etcd=etcd-server etcdctl=etcd-client \
  runc=runc /usr/sbin/haproxy=haproxy openssl=openssl git=git curl=curl mkfs.ext4=e2fsprogs script=bsdutils \
  crun=crun xz=xz-utils bzip2=bzip2
# Without a browser, its tests are skipped. Ubuntu's package would only install a snap, which they can't use.
if grep -qx 'ID=debian' /etc/os-release; then scripts/need.sh 'chromium|google-chrome=chromium' || true; fi
scripts/need.sh /usr/share/fonts/opentype/inter=fonts-inter
[ "${SUITE:-}" != short ] || exit 0

scripts/need.sh vde_switch=vde-switch wirefilter=vde-wirefilter ufw=ufw firewalld=firewalld dbus-daemon=dbus-daemon \
  /usr/sbin/sshd=openssh-server sudo=sudo prometheus=prometheus zsh=zsh fish=fish lego=lego knotd=knot nsupdate=bind9-dnsutils \
  git-lfs=git-lfs rsyslogd=rsyslog rootlesskit=rootlesskit newuidmap=uidmap faketime=faketime sqlite3=sqlite3 \
  /usr/lib/python3/dist-packages/aiosmtpd/__init__.py=python3-aiosmtpd /usr/bin/ansible-playbook=ansible-core \
  /usr/lib/python3/dist-packages/requests=python3-requests /usr/lib/python3/dist-packages/msgpack=python3-msgpack \
  /lib/systemd/systemd-journald=systemd
# Debian 12 has it in the package prometheus.
scripts/need.sh promtool=promtool
