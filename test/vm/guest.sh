#!/bin/bash
# Runs in the machine that run.sh boots: `vm.job` on the kernel's command line selects the checks. run.sh counts the
# lines `vm: ok …` and `vm: FAILED …`.
# No pipefail: grep -q ends a pipe as soon as it has seen enough.
set -u
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root NO_COLOR=1
export PATH=/flotilla/checkout/node_modules/.bin:/flotilla/checkout/bin:$PATH
export DEMO_IMAGES_DIR=/flotilla/demo-images
cd /flotilla/checkout
cp /flotilla/ca-certificates.crt /etc/ssl/certs/ 2>/dev/null
word() { tr ' ' '\n' </proc/cmdline | sed -n "s/^$1=//p"; }
job=$(word vm.job)
slow=1; [ "$(word vm.accel)" = kvm ] || slow=6
site=http://127.0.0.1:8080
full=examples/fullstack
if [ $slow -gt 1 ]; then
  # An emulated machine needs longer than 3 s for a health check, and frequent ones would take all of its time.
  export COMPOSE_FILE=compose.yaml:/tmp/slow.yaml
  printf 'services:\n' >/tmp/slow.yaml
  for one in web api db cache; do
    printf '  %s: {healthcheck: {timeout: 120s, interval: 120s, start_period: 900s, start_interval: 10s}}\n' $one >>/tmp/slow.yaml
  done
fi

# systemd has left escape sequences on this line, and run.sh only counts what begins a line.
echo
say() { echo "vm: $*"; }
check() {  # check NAME COMMAND…: its output is shown when it fails
  local name=$1 out; shift
  if out=$("$@" 2>&1); then say "ok $name"; return; fi
  say "FAILED $name"
  printf '%s\n' "$out" | tail -n 30
  tail -n 15 "${daemon_log:-/var/lib/flotilla/daemon.log}" 2>/dev/null || journalctl --no-pager -o cat -n 15 -u flotilla 2>/dev/null
}
until_true() {  # until_true SECONDS COMMAND…
  local end=$((SECONDS + $1 * slow)); shift
  until "$@"; do [ $SECONDS -lt $end ] || { echo "timed out: $*"; return 1; }; sleep 0.2; done
}
compose() { # compose DIRECTORY ARGUMENTS…; only the full example has the services of /tmp/slow.yaml
  (cd "$1" && { [ "$1" = "$full" ] || unset COMPOSE_FILE; shift; flotilla compose "$@"; })
}
group_of() { # the control group of a container's first process
  sed -n 's/^0:://p' "/proc/$(pid_of "$1")/cgroup"
}
pid_of() { field "$1" Pid; }
daemon_pid() { flotilla info --format json | sed -n 's/.*"DaemonPid": *\([0-9]*\).*/\1/p'; }

begin() {
  for module in overlay veth nf_tables nft_ct nft_nat nft_masq nf_conntrack nf_nat dummy vxlan; do
    modprobe "$module" 2>/dev/null || true
  done
  mkdir -p /etc/flotilla
  local mirror; mirror=$(examples/images/registry.sh start) || say "FAILED the registry starts"
  printf '{"registries": {"mirrors": {"docker.io": ["%s"]}}}\n' "$mirror" >/etc/flotilla/config.json
  export FLOTILLA_TEST_MIRROR=$mirror
}

start_service() {
  if [ -d /run/systemd/system ] && [ ! -e /etc/systemd/system/flotilla.service ]; then
    sed "s|@HOME@|$PWD|" packaging/flotilla.service >/etc/systemd/system/flotilla.service
    systemctl daemon-reload
    check 'the unit is enabled and starts' systemctl enable --now flotilla.service
  fi
}

. test/vm/guest-checks.sh
. test/vm/guest-service.sh
. test/vm/guest-shutdown.sh
. test/vm/guest-watchdog.sh
. test/vm/guest-package.sh
. test/vm/guest-tutorial.sh
. test/vm/guest-rootless.sh
. test/vm/guest-throughput.sh
case $job in
  service | after-reboot) ;; # only what a new user does
  throughput) ;; # nothing else may use the CPU
  package | upgrade | setup | tutorial | rootless | lima | basics)
    begin; unset FLOTILLA_TEST_MIRROR; PATH=/usr/sbin:/usr/bin ;;
  watchdog) begin; move_data; start_service ;;
  *) begin; start_service ;;
esac
case $job in
  service) service ;;
  after-reboot) after_reboot ;;
  shutdown) shutdown_in_cluster ;;
  watchdog) watchdog ;;
  package) package ;;
  upgrade) upgrade ;;
  setup) like_rented ;;
  tutorial) tutorial ;;
  rootless) rootless ;;
  lima) like_lima ;;
  basics) basics ;;
  native) native ;;
  no-memory) no_memory ;;
  commands) commands ;;
  before-cut) before_cut ;;
  after-cut) after_cut ;;
  engine) vitest_of test/e2e/engine ;;
  product) vitest_of test/e2e/product ;;
  # With the kernel's WireGuard, which development machines may lack.
  network) vitest_of test/e2e/net/{kernel-wireguard,overlay,lost-connections} ;;
  encrypted) vitest_of test/e2e/net/kernel-wireguard ;;
  throughput) throughput ;;
  shell) say "the machine is ready"; sleep infinity ;;
  *) say "FAILED there is no job $job" ;;
esac
say end
sync
sleep infinity
