#!/bin/bash
# isolated.sh COMMAND…: runs COMMAND with its own network, mounts and processes. All ports and subnets are free there,
# an installed Flotilla is out of reach, and every process ends with COMMAND. Control groups and files are shared.
set -euo pipefail
home=$(cd "$(dirname "$0")/.." && pwd)
if [ "$1" != --inside ]; then
  exec 8</proc/self/ns/net
  # If the caller is killed, so is everything in the namespaces.
  exec setpriv --pdeathsig KILL \
    unshare --net --mount --pid --mount-proc --fork --kill-child tini -- "$0" --inside "$@"
fi
shift

# Some tests download packages. slirp4netns carries their connections, and adds no link or rule to the machine.
# It gets a copy of the present mounts, because it needs the machine's own resolv.conf.
subnet=198.19.255
read -r -n 1 < <(exec nsenter --net=/proc/self/fd/8 unshare --mount slirp4netns --configure --cidr=$subnet.0/24 \
  --disable-host-loopback --ready-fd=3 --netns-type=path /proc/1/ns/net eth0 3>&1 >/dev/null 2>&1 </dev/null) ||
  { echo "slirp4netns can't start; it needs /dev/net/tun" >&2; exit 1; }
exec 8<&-

# /run/lock stays shared, so that only one test at a time installs packages.
resolv=$(readlink -m /etc/resolv.conf)
exec 8</run/lock
mount -t tmpfs -o mode=755 run /run
mkdir -p /run/lock /run/sys "${resolv%/*}"
mount --no-canonicalize --bind /proc/self/fd/8 /run/lock
exec 8<&-
echo "nameserver $subnet.3" >/run/own-resolv.conf
[ -e "$resolv" ] || touch "$resolv"
mount --bind /run/own-resolv.conf "$resolv"
for dir in /etc/flotilla /var/lib/flotilla; do
  if [ -d $dir ]; then mount -t tmpfs -o mode=755 hidden $dir; fi
done

# /sys shows the links of the network in which it was mounted.
mount -t sysfs sysfs /run/sys
for dir in /sys/fs/cgroup /sys/kernel/security; do
  if mountpoint -q $dir; then mount --rbind $dir /run$dir; fi
done
umount --lazy /sys
mount --move /run/sys /sys

if [ -n "${FLOTILLA_TEST_MIRROR:-}" ]; then FLOTILLA_TEST_MIRROR=$("$home/examples/images/registry.sh" again 3>&-); fi
PATH=$home/bin:$PATH exec "$@"
