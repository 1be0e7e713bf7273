# Sourced by the scripts beside it. `home` is the checkout, npm package or installed copy that they belong to.
home=$(cd "${0%/*}/.." && pwd -P)
root=${FLOTILLA_ROOT:-/var/lib/flotilla}
run=${FLOTILLA_RUN:-/run/flotilla}
# Where the tarball is installed.
prefix=/opt/flotilla
system_path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

fail() {
  echo "flotilla: $*" >&2
  exit 1
}
has() { command -v "$1" >/dev/null; }
has_systemd() { [ -d /run/systemd/system ]; }
has_debian_package() { [ -x /usr/lib/flotilla/bin/flotilla ]; }
version_of() { sed -n 's/^ *"version": *"\(.*\)".*/\1/p' "$1/package.json" 2>/dev/null; }

# Leaves out the extended attributes of a Mac, of which GNU's tar would warn, and the `._` files that hold them.
plain_tar() { COPYFILE_DISABLE=1 tar --no-xattrs "$@"; }

# Fails if the installed nft can't load Flotilla's rules. src/os/programs/versions.ts has the same version.
check_nft() {
  found=$(PATH=$system_path && nft --version 2>/dev/null | sed -n 's/^nftables v\([0-9.]*\).*/\1/p')
  [ -z "$found" ] || printf '1.0.6\n%s\n' "$found" | sort -CV ||
    fail "nft $found is too old: Flotilla needs 1.0.6 or later; upgrade the system to Debian 12, Ubuntu 24.04, RHEL 9.4 or later"
}

# Continues as root, with sudo if necessary: as_root "$@"
as_root() {
  PATH=$PATH:$system_path
  umask 022
  [ "$(id -u)" != 0 ] || return 0
  has sudo || fail "this needs root, and sudo is not installed; as root, run: $0 $*"
  exec sudo "$0" "$@"
}

is_daemon() { grep -qszE '/(daemon\.js|daemon/main\.ts)$' "/proc/$1/cmdline"; }
# A daemon that is starting only has the lock, and a locked manager only the other file.
daemon_pid() {
  for one in $(cat "$run/lock" "$run/daemon.pid" 2>/dev/null); do is_daemon "$one" && echo "$one" && return; done
  return 1
}

# Sends a signal to the daemon, and waits until it has exited and released its data: end_daemon SIGNAL SECONDS
end_daemon() {
  pid=$(daemon_pid) || return 0
  kill "-$1" "$pid" 2>/dev/null || true
  for _ in $(seq "${2}0"); do is_daemon "$pid" && sleep 0.1 || break; done
  ! is_daemon "$pid" && { [ ! -e "$root/store/lock" ] || flock -w 5 "$root/store/lock" true || daemon_pid >/dev/null; }
}

# The IDs of the processes with an argument that begins with this text.
processes_with() {
  # NOTE: as an argument, the text would also match grep.
  printf '^%s\n' "$(printf %s "$1" | sed 's/[][\.*^$]/\\&/g')" | grep -lsz -f - /proc/[0-9]*/cmdline | cut -d/ -f3
}
monitors() { processes_with "--root=$run/engine/state"; }

# The processes of users without root that run this file of this installation: without_root FILE
without_root() {
  for one in $(processes_with "$home/$1"); do
    ! grep -qsz '^ROOTLESSKIT_STATE_DIR=' "/proc/$one/environ" || echo "$one"
  done
}
# Their holders then start the installed version.
restart_users_daemons() { for pid in $(without_root dist/daemon.js); do kill "$pid" 2>/dev/null || true; done; }
# Waits, because a daemon needs its files while it stops the containers, for which it takes a minute at most.
stop_users_daemons() {
  for pid in $(without_root packaging/rootless.sh); do kill "$pid" 2>/dev/null || true; done
  for _ in $(seq 360); do
    [ -n "$(without_root packaging/rootless.sh)" ] || return 0
    sleep 0.25
  done
  echo "Some containers of users without root may run until those users log out." >&2
}

# The directory of an npm package. npm installs dependencies below a package or beside it.
npm_package() {
  dir=$home
  until [ -d "$dir/node_modules/$1" ]; do
    [ -n "$dir" ] || return 1
    dir=${dir%/*}
  done
  echo "$dir/node_modules/$1"
}

# An architecture as npm calls it, by default that of this machine: npm_arch [ARCH]
npm_arch() {
  case ${1:-$(uname -m)} in
    x86_64 | amd64) echo x64 ;;
    aarch64) echo arm64 ;;
    *) echo "${1:-$(uname -m)}" ;;
  esac
}

# A Mac may only have shasum.
sha256() { if has sha256sum; then sha256sum; else shasum -a 256; fi | cut -d' ' -f1; }
# Whether a file is the Node.js that node.sha256 names: is_pinned_node FILE NPM_ARCH
is_pinned_node() { grep -qxF "$(sha256 <"$1")  node-linux-$2/bin/node" "$home/packaging/node.sha256"; }

# Names a process that holds a lock of dpkg or apt, such as the first automatic update of a new server.
apt_holder() {
  lslocks -n -r -o PATH,COMMAND,PID 2>/dev/null |
    sed -nE 's#^/var/(lib/dpkg|lib/apt/lists|cache/apt/archives)/lock(-frontend)? (.*) ([0-9]+)$#\3 (process \4)#p' |
    head -n 1 | grep .
}

wait_for_apt() {
  holder=$(apt_holder) || return 0
  echo "$(uname -n): waiting for $holder, which holds the lock of the package manager" >&2
  for _ in $(seq 900); do
    sleep 2
    holder=$(apt_holder) || return 0
  done
  fail "$holder still holds the lock of the package manager after half an hour"
}

# Runs apt-get or dpkg without questions, once no other program holds their locks: with_apt_lock COMMAND…
with_apt_lock() {
  # An automatic update takes the locks several times.
  for _ in 1 2 3 4 5; do
    wait_for_apt
    DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@" && return
    apt_holder >/dev/null || break
  done
  return 1
}
# NOTE: apt's own timeout only covers dpkg's lock, and is silent.
apt_get() { with_apt_lock apt-get -qq -o DPkg::Lock::Timeout=60 "$@"; }
