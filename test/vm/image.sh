#!/bin/bash
# Creates the disk of a Debian machine with a stock kernel, cgroup v2 and systemd, unless it exists: image.sh FILE
#   VM_SUITE (bookworm)   VM_ARCH (amd64)   VM_MIRROR (http://deb.debian.org/debian)
# Its kernel and initial file system are FILE.vmlinuz and FILE.initrd.
set -euo pipefail
file=$1
suite=${VM_SUITE:-bookworm}
mirror=${VM_MIRROR:-http://deb.debian.org/debian}
arch=${VM_ARCH:-amd64}
packages=linux-image-cloud-$arch,systemd-sysv,udev,kmod,make,crun,conmon,nftables,iproute2,curl,tini,docker-registry
packages+=,procps,busybox-static,gcc,libc6-dev,ca-certificates,iputils-ping,conntrack,iptables
packages+=,apparmor,dbus,e2fsprogs,haproxy,slirp4netns
# The checks for arm64 don't need these, and an emulator takes long to install them.
if [ "$arch" = amd64 ]; then
  packages+=,libpam-systemd,sudo,man-db,ufw,docker.io
  packages+=,git,openssh-client,openssh-server,skopeo,openssl,rsync,restic,zsh,fish,python3-msgpack
  packages+=,rootlesskit,uidmap,dbus-user-session,pebble
  # Ubuntu 26.04 has these in place of GNU's coreutils and sudo. Debian installs them beside those.
  [ "$suite" = bookworm ] || packages+=,rust-coreutils,sudo-rs
fi
# The machine has no network, so the suite `setup` installs these from a directory.
spare='crun conmon nftables tini haproxy rsync restic bind9-dnsutils libatomic1'
recipe="$suite $packages $(sha256sum "$0" | cut -d' ' -f1)"
[ "$(cat "$file.recipe" 2>/dev/null)" = "$recipe" ] && exit 0

here=$(cd "$(dirname "$0")" && pwd)
root=$(mktemp -d "$(dirname "$file")/root-XXXXXX")
trap 'rm -rf "$root"' EXIT
echo "creating a machine with Debian $suite (a few minutes, only once)" >&2
mmdebstrap --quiet --variant=minbase --architectures="$arch" --include="$packages" \
  --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Check-Date "false"' \
  --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
  --dpkgopt='path-exclude=/usr/share/doc/*' \
  --customize-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get install -qq --download-only --reinstall $spare" \
  --customize-hook='mkdir "$1/srv/packages" && mv "$1"/var/cache/apt/archives/*.deb "$1/srv/packages"' \
  "$suite" "$root" "$mirror" >&2
(cd "$root/srv/packages" && dpkg-scanpackages . >Packages 2>/dev/null)
cp "$root"/boot/vmlinuz-* "$file.vmlinuz"
cp "$root"/boot/initrd.img-* "$file.initrd"
rm -rf "$root"/boot/initrd.img-* "$root"/var/cache/apt/* "$root"/var/lib/apt/lists/*
# The package's service would use the port of the tests' registry.
ln -sf /dev/null "$root/etc/systemd/system/docker-registry.service"
rm -f "$root"/etc/systemd/system/*.wants/ssh*
# The checks that need Docker start it.
rm -f "$root"/etc/systemd/system/*.wants/{docker,containerd}.*
for unit in getty@tty1 serial-getty@{ttyS0,ttyAMA0} apt-daily{,-upgrade}.timer systemd-networkd-wait-online; do
  ln -sf /dev/null "$root/etc/systemd/system/${unit%.timer}$([[ $unit == *.timer ]] && echo .timer || echo .service)"
done
echo flotilla-vm >"$root/etc/hostname"
printf '127.0.0.1 localhost flotilla-vm\n::1 localhost\n' >"$root/etc/hosts"
printf '/dev/vda / ext4 defaults 0 1\n/dev/vdb /flotilla ext4 defaults 0 2\n' >"$root/etc/fstab"
mkdir -p "$root/flotilla"
install -m 755 "$here/plain-init.sh" "$root/usr/local/sbin/plain-init"
cat >"$root/etc/systemd/system/vm-test.service" <<'UNIT'
[Unit]
Description=Tests of Flotilla
After=multi-user.target
[Service]
Type=oneshot
ExecStart=/flotilla/checkout/test/vm/guest.sh
StandardInput=null
StandardOutput=tty
StandardError=inherit
TTYPath=/dev/ttyS0
TimeoutStartSec=infinity
[Install]
WantedBy=default.target
UNIT
[ "$arch" = amd64 ] || sed -i s/ttyS0/ttyAMA0/ "$root/etc/systemd/system/vm-test.service"
mkdir -p "$root/etc/systemd/system/graphical.target.wants" "$root/etc/systemd/system/multi-user.target.wants"
ln -sf /etc/systemd/system/vm-test.service "$root/etc/systemd/system/graphical.target.wants/vm-test.service"
rm -f "$file"
mke2fs -q -t ext4 -L root -d "$root" "$file" 8G
echo "$recipe" >"$file.recipe"
