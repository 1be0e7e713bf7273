# The checks of the Debian package, which guest.sh sources: its life under systemd and AppArmor, beside ufw and Docker.

install_package() {  # install_package [DIRECTORY]
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --reinstall "${1:-/flotilla}"/flotilla_*.deb
}
as_user() { runuser -u "$1" -- env -i PATH=/usr/local/bin:/usr/bin:/bin "${@:2}"; }
says() {  # says TEXT COMMAND…: whatever its exit code
  local out
  out=$("${@:2}" 2>&1)
  [[ $out == *"$1"* ]] || { echo "$out"; return 1; }
}
has_profile() { says "$1" cat "/proc/$(pid_of "$2")/attr/current"; }
# Without a profile of its own, a process in a container would get this one, and could read nothing.
add_host_profile() { echo 'profile strict /{,usr/}bin/busybox { /** m, }' | apparmor_parser --replace --skip-cache; }
signals_when_stacked() {
  local other
  for other in a-runtime z-runtime; do
    apparmor_parser --replace --skip-cache <<<"profile $other flags=(attach_disconnected) { file, capability, signal, }"
    aa-exec -p "$other//&flotilla-default" -- sh -ec 'sleep 9 & kill $!' || return 1
  done
}
builds_confined() {
  mkdir -p /root/confined
  printf 'FROM busybox\nRUN grep flotilla-default /proc/self/attr/current\n' >/root/confined/Dockerfile
  flotilla build /root/confined
}

# The command succeeds, and so does every request meanwhile.
under_load() {
  rm -f /tmp/enough
  (until [ -e /tmp/enough ]; do curl -fsS -m 120 -o /dev/null "$site/api/notes" || exit 1; sleep 1; done) &
  local load=$! code=0
  "$@" || code=1
  touch /tmp/enough
  wait $load && return $code
}
# A new connection from one container to another, by its name.
containers_talk() { compose $full exec -T web curl -fsS -m 60 http://api:3000/api/health && has_note "$1"; }
start_docker() { systemctl start docker.service && iptables -S FORWARD | grep DOCKER; }

# The scope stands for a user's session, which systemd ends in the same way.
survives_logout() {
  systemctl disable --now flotilla.service || return 1
  systemd-run --unit=session --scope sh -c 'flotilla run -d --name late --init busybox sleep infinity; sleep infinity &' \
    >/tmp/session 2>&1 || { cat /tmp/session; return 1; }
  local pids; pids="$(daemon_pid) $(pid_of late)"
  systemctl stop session.scope && all_alive "$pids" && has_state late running
}
leaves_nothing() {
  ! { pgrep -a 'conmon|postgres|nginx'; pgrep -af '[/]usr/lib/flotilla'; nft list ruleset | grep -iE 'flotilla|"fl'
    iptables-save | grep -iE 'flotilla| fl'; ip -o link | grep ': fl'; grep -E '/(run|lib)/flotilla' /proc/mounts
    ls -d /usr/lib/flotilla /run/flotilla /sys/fs/cgroup/flotilla-* 2>/dev/null; } | grep .
}

confinement() {
  check 'a container has the AppArmor profile' has_profile 'flotilla-default (enforce)' first
  check 'the host gets a profile for a path' add_host_profile
  check 'exec has ours, and keeps it' says 'flotilla-default (enforce)' \
    flotilla exec first sh -c '/bin/busybox cat /proc/self/attr/current'
  apparmor_parser --remove <<<'profile strict /{,usr/}bin/busybox { }'
  check 'a build has it' builds_confined
  check 'processes of a container may signal each other, also without new privileges' \
    flotilla run --rm --security-opt no-new-privileges busybox sh -ec 'sleep 99 & ls /proc/$!/root; kill $!'
  check 'and also if the profile is stacked, in either order' signals_when_stacked
  check 'but not those of the host' says denied flotilla run --rm --pid host busybox kill -CONT 1
  check 'unless the container is unconfined' \
    flotilla run --rm --pid host --security-opt apparmor=unconfined busybox kill -CONT 1
}

package() {
  # The machine's image leaves out manual pages.
  rm -f /etc/dpkg/dpkg.cfg.d/99mmdebstrap
  useradd member; useradd stranger
  check 'the package installs' install_package
  check 'the service is enabled' is_enabled
  check 'the service answers' service_answers
  check 'there is a manual page' says --remove-orphans man flotilla-compose-up
  usermod -aG flotilla member
  check 'doctor finds no problems for a member of the group' as_user member flotilla doctor
  check 'a member runs a container' as_user member flotilla run -d --name first --init busybox sleep infinity
  check 'another user is told how to join' says 'usermod -aG flotilla' as_user stranger flotilla ps
  confinement

  check 'fullstack: up --wait' compose $full up -d --wait
  check 'fullstack: the site accepts a note' until_true 10 posts_note 'before the upgrade'
  local pids; pids=$(container_pids)
  check 'an upgrade under load replaces only the daemon' changes_only_the_daemon "$pids" under_load install_package
  check 'ufw is enabled' ufw --force enable
  check 'fullstack works with ufw' until_true 20 containers_talk 'before the upgrade'
  check 'Docker starts' start_docker
  check 'fullstack works beside Docker' until_true 20 containers_talk 'before the upgrade'
  check 'logging out ends neither a daemon that a command started nor its containers' survives_logout

  check 'the package is purged' apt-get purge -y -qq flotilla
  check 'nothing is left' leaves_nothing
  check 'but the volume' grep -rlq 'before the upgrade' /var/lib/flotilla/engine/volumes
}

runs_package() {  # runs_package DIRECTORY: the daemon has the version of the package there
  says "$(dpkg-deb -f "$1"/flotilla_*.deb Version)" flotilla version --format '{{.Server.Version}}'
}
deploy_second() { COMPOSE_FILE=${COMPOSE_FILE:-compose.yaml}:second.yaml compose $full up -d --wait; }
web_has_release() { [ "$(compose $full exec -T web sh -c 'echo "release $RELEASE"')" = "release $1" ]; }

upgrade() {
  check 'the former package installs' install_package /flotilla/former
  check 'its daemon runs' runs_package /flotilla/former
  check 'fullstack: up --wait' compose $full up -d --wait
  check 'fullstack: the site accepts a note' until_true 10 posts_note 'before the upgrade'
  local pids; pids=$(container_pids)
  check 'the upgrade under load replaces only the daemon' changes_only_the_daemon "$pids" under_load install_package
  check 'the new daemon runs' runs_package /flotilla
  check 'doctor finds no problems' flotilla doctor
  check 'fullstack: the same file again' compose $full up -d --wait
  check 'that replaces no container' all_the_same "$pids"
  check 'an update loses no request' under_load deploy_second
  check 'the second version runs' web_has_release 2
  check 'a rollback loses no request' under_load compose $full rollback
  check 'the first version runs' web_has_release ''
  check 'the note is still there' until_true 20 containers_talk 'before the upgrade'
}

# With cgroup_disable=memory, as on Raspberry Pi OS.
no_memory() {
  check 'doctor names the fix' says cgroup_enable=memory flotilla doctor
  check 'a container without a limit runs' flotilla run --rm busybox true
  check 'one with a limit is refused with the fix' says cgroup_enable=memory flotilla run --rm -m 64m busybox true
}

serves_route() { curl -fsSk -m 20 https://built.localhost | grep -x "$(uname -m)"; }

# What a new architecture has to show first.
basics() {
  check 'the package installs' install_package
  check 'doctor finds no problems' flotilla doctor
  check 'containers have a seccomp filter' says $'Seccomp:\t2' flotilla run --rm busybox cat /proc/self/status
  check 'which refuses a user namespace' says 'not permitted' flotilla run --rm busybox unshare -U true
  check 'fullstack: up --wait' compose $full up -d --wait
  check 'fullstack: the site accepts a note' until_true 10 posts_note 'on this processor'
  check 'fullstack: down -v' compose $full down -v
  mkdir -p /root/built
  printf 'FROM busybox\nRUN mkdir /www && uname -m >/www/index.html\nCMD httpd -f -h /www\n' >/root/built/Dockerfile
  echo 'services: {web: {build: ., x-ingress: [{host: built.localhost, port: 80}]}}' >/root/built/compose.yaml
  check 'an image is built' compose /root/built up -d --wait
  check 'its route answers' until_true 20 serves_route
}

# What Lima has done when it runs a template's script. lima.sh continues from outside.
like_lima() {
  local home
  home=$(word vm.home)
  meet_host
  mkdir -p "$home"
  check 'the home directory is mounted' mount -t virtiofs home "$home"
  cp /flotilla/flotilla_*.deb "$home/my flotilla.deb"
  serve_ada "$(cat "$home/key.pub")"
}

# qemu's own network only leads to the forwarded ports of the host, and so to no mirror of packages.
meet_host() {
  local link
  link=$(ls /sys/class/net | grep -m 1 '^e')
  ip link set "$link" up && ip address add 10.0.2.15/24 dev "$link" && ip route add default via 10.0.2.2
  : >/etc/apt/sources.list
}

serve_ada() {  # serve_ada KEY: a user with sudo, who logs in with ssh
  useradd -m -s /bin/bash -p '*' ada
  echo 'ada ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/ada
  install -D -m 644 <(echo "$1") /home/ada/.ssh/authorized_keys
  # The unit that runs this script is part of the boot, which keeps users out until its end.
  rm -f /run/nologin
  check 'ssh starts' systemctl start ssh.service
}

# A server that has just been rented: it lacks Flotilla's programs, and apt is at work. rented.sh has the laptop.
like_rented() {
  local key tool
  key="ssh-ed25519 $(word vm.key)"
  meet_host
  echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list
  check 'the server lacks the library of Node.js' apt-get purge -qq libatomic1
  check "the server lacks Flotilla's programs" dpkg --purge --force-depends docker.io containerd runc crun conmon \
    nftables tini haproxy rsync restic
  install -D -m 644 <(echo "$key") /root/.ssh/authorized_keys
  serve_ada "$key"
  test/vm/interrupt.sh /usr/bin/systemctl 'enable*flotilla.service'
  apt-get update -qq
  systemd-run --quiet --unit first-update apt-get install -y rsync \
    -o 'DPkg::Pre-Invoke::=until [ -e /run/apt-may-end ]; do sleep 2; done'
  # As on Ubuntu 26.04. Debian 12 has neither program.
  [ -d /usr/lib/cargo/bin/coreutils ] || return 0
  ln -sf /usr/lib/cargo/bin/sudo /usr/bin/sudo
  for tool in /usr/lib/cargo/bin/coreutils/*; do [ ! -e "/usr/bin/${tool##*/}" ] || ln -sf "$tool" /usr/bin/; done
  check 'the server has uutils and sudo-rs' sh -c '! sort --version | grep GNU && sudo --version 2>&1 | grep sudo-rs'
}
