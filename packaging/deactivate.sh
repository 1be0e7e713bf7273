#!/bin/sh
# The first step of every removal: stops the containers and the daemon, and removes what they have added to the kernel
# and to firewalls. Deletes no data: after another installation, applications start as after a reboot.
set -eu
. "${0%/*}/common.sh"
PATH=$PATH:$system_path
flotilla=$home/bin/flotilla

stop_users_daemons
if has systemctl; then systemctl disable --quiet flotilla.service 2>/dev/null || true; fi
if has_systemd; then systemctl stop flotilla.service 2>/dev/null || true; fi
if [ -n "$(monitors)" ]; then
  echo "Stopping the containers of Flotilla."
  # Only a daemon knows their stop signals and grace periods.
  "$flotilla" info >/dev/null 2>&1 || true
fi
end_daemon USR2 140 || end_daemon KILL 10

# What is left if no daemon could stop them.
for file in "$run"/engine/bundles/*/pid; do
  pid=$(cat "$file" 2>/dev/null) && grep -qs '/flotilla-' "/proc/$pid/cgroup" && kill -KILL "$pid" || true
done
for pid in $(processes_with "$run/names/") $(processes_with "$run/docker.sock"); do kill -KILL "$pid" || true; done
"$home/packaging/docker-link.sh" remove

# The kernel writes a space in a path as \040.
mounts() { for dir in "$run" "$root"; do cut -d' ' -f5 /proc/self/mountinfo | grep -F "$dir/" | grep "^$dir/" || true; done; }
mounts | sort -r | while read -r mount; do umount --lazy "$(printf %b "$mount")" || true; done
# A machine whose configuration is broken is cleaned up, too.
[ ! -e "$run/lock" ] || FLOTILLA_CONFIG=$run/no-config.json "$flotilla" daemon --remove-network ||
  echo "Some links, routes or firewall rules of Flotilla may remain until the next boot." >&2
instance=$(printf %s "$root" | sha256sum | cut -c1-8)
for group in /sys/fs/cgroup/flotilla-"$instance" /sys/fs/cgroup/*/flotilla-"$instance"; do
  find "$group" -depth -type d -delete 2>/dev/null || true
done
# NOTE: a part of a volume may be mounted below it.
[ -n "$(mounts)" ] || [ ! -e "$run/daemon.pid" ] || find "$run" -xdev -mindepth 1 -delete
rmdir "$run" 2>/dev/null || true
[ ! -d "$root" ] || echo "Volumes, images and the state of applications stay in $root. To delete them: sudo rm -r $root"
