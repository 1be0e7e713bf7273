# The watchdog and the order of the unit, which guest.sh sources.

restarts() { systemctl show --property=NRestarts --value flotilla.service; }
has_watchdog() { [ "$(systemctl show --property=WatchdogUSec --value flotilla.service)" = "$1" ]; }
has_no_jobs() { ! systemctl list-jobs --no-legend | grep -qw stop; }
has_restarted() { [ "$(restarts)" = "$1" ] && is_active; }

# A new container makes the daemon write to its data directory from its main thread.
outlasts_a_stalled_disk() {
  local pid client waits=0; pid=$(main_pid)
  fsfreeze --freeze /var/lib/flotilla || return 1
  flotilla volume create stalled >/dev/null 2>&1 & client=$!
  flotilla rm -f quiet >/dev/null 2>&1 &
  for _ in $(seq 100); do
    sleep 1
    if grep -q '^State:.D' "/proc/$pid/status"; then waits=$((waits + 1)); fi
  done
  fsfreeze --unfreeze /var/lib/flotilla
  echo "the main thread has waited for $waits s"
  wait $client && [ $waits -gt 65 ] && [ "$(main_pid)" = "$pid" ]
}

replaces_a_hanging_daemon() {
  local container; container=$(pid_of kept)
  kill -STOP "$(main_pid)" && until_true 60 has_restarted 1 &&
    journalctl -o cat -u flotilla | grep -q 'Watchdog timeout' && [ "$(pid_of kept)" = "$container" ]
}

# As an earlier version does, this program says that it is ready, and nothing else.
spares_an_earlier_version() {
  mkdir -p /run/systemd/system/flotilla.service.d
  printf '[Service]\nExecStart=\nExecStart=/bin/sh -c "systemd-notify --ready; exec sleep infinity"\n' \
    >/run/systemd/system/flotilla.service.d/earlier.conf
  systemctl daemon-reload && systemctl restart flotilla.service || return 1
  local pid; pid=$(main_pid)
  sleep 70
  [ "$(main_pid)" = "$pid" ] && rm -r /run/systemd/system/flotilla.service.d && systemctl daemon-reload
}

# Two slow units stand in for a VPN and a network mount. Each notes whether the daemon runs at its start and its stop.
keeps_the_order() {
  local note='/bin/sh -c "sleep 5; systemctl is-active flotilla >>/run/order || true"' unit
  for unit in tailscaled slow-mount; do
    printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\nExecStop=%s\n' "$note" "${note/sleep 5; /}" \
      >/run/systemd/system/$unit.service
  done
  printf '[Unit]\nBefore=remote-fs.target\nWants=remote-fs.target\n' >>/run/systemd/system/slow-mount.service
  # As at a boot and at a shutdown, one transaction has all jobs. systemctl would make one for each unit.
  systemctl stop flotilla remote-fs.target || return 1
  for unit in tailscaled slow-mount; do
    printf '[Unit]\nWants=%s\nPropagatesStopTo=%s remote-fs.target\n' "flotilla.service $unit.service"{,} \
      >/run/systemd/system/$unit-test.target
    systemctl daemon-reload && systemctl start $unit-test.target && is_active &&
      systemctl stop $unit-test.target && until_true 30 has_no_jobs || return 1
  done
  xargs </run/order | tee /dev/stderr | grep -qx 'inactive inactive inactive inactive'
}

# On a file system of its own, which a check can freeze.
move_data() {
  truncate -s 1G /root/data.ext4 && mke2fs -q -t ext4 /root/data.ext4 &&
    mkdir -p /var/lib/flotilla && mount -o loop /root/data.ext4 /var/lib/flotilla
}

run_two() {
  for name in kept quiet; do flotilla run -d --name $name --network none busybox sleep infinity || return 1; done
}

watchdog() {
  check 'the daemon switches the watchdog on' until_true 30 has_watchdog 1min
  check 'two containers run' run_two
  systemctl daemon-reexec
  check 'systemd spares a daemon whose disk stalls' outlasts_a_stalled_disk
  check 'systemd replaces a daemon that hangs, and its container keeps running' replaces_a_hanging_daemon
  check 'systemd spares a version without signs of life' spares_an_earlier_version
  check 'the daemon starts after a VPN and remote mounts, and stops before them' keeps_the_order
}
