#!/bin/sh
# Prints the Node.js to run with, and remembers a version 26 for bin/flotilla. In this order: FLOTILLA_NODEJS, the
# machine's own Node.js 26, the copy from npm if it has the right digest, a later version that the machine has.
set -eu
# NOTE: a Node.js on the user's PATH may be hidden from root, but the tools of this script have to be found.
PATH=${PATH:-}:/usr/local/bin:/usr/bin:/bin
. "${0%/*}/common.sh"

major() { "$1" --version 2>/dev/null | sed -n 's/^v\([0-9]*\)\..*/\1/p' | grep . || echo 0; }
owner() { ls -dlnL "$1" | { read -r _ _ uid _ && echo "$uid"; }; }

choose() {
  # Only the owner: root must not leave files in a user's checkout that the user can't replace.
  link=$home/.cache/node-26
  { [ -O "$home" ] && mkdir -p "${link%/*}" && touch -r "$1" "$link.time" && ln -sfn "$1" "$link"; } 2>/dev/null || true
  echo "$1"
  exit
}

# The daemon runs as root, also under SELinux, and for all users. So an installation for the whole machine only uses a
# Node.js that belongs to root and is outside of home directories.
is_usable() {
  case $1 in */node_modules/*) return 1 ;; esac
  case $(owner "$1") in 0 | "$(owner "$home")") ;; *) return 1 ;; esac
  case $home:$1 in "$prefix":* | /usr/lib/flotilla:*) case $1 in /home/* | /root/* | /tmp/*) return 1 ;; esac ;; esac
}

if [ -n "${FLOTILLA_NODEJS:-}" ]; then
  [ "$(major "$FLOTILLA_NODEJS")" -lt 26 ] || { echo "$FLOTILLA_NODEJS" && exit; }
  # The setting may be from before an upgrade, and the daemon still has to start.
  echo "flotilla: warning: FLOTILLA_NODEJS ($FLOTILLA_NODEJS) is not Node.js 26 or later, so it is not used" >&2
fi

later=
IFS=:
for dir in $PATH; do
  case $dir in /*) [ -x "$dir/node" ] || continue ;; *) continue ;; esac
  node=$(readlink -f "$dir/node")
  is_usable "$node" || continue
  version=$(major "$node")
  [ "$version" != 26 ] || choose "$node"
  [ "$version" -lt 26 ] || later=${later:-$node}
done
unset IFS

arch=$(npm_arch)
if node=$(npm_package "node-linux-$arch")/bin/node; then
  is_pinned_node "$node" "$arch" || fail "$node does not have the digest in $home/packaging/node.sha256; install Flotilla again"
  "$node" --version >/dev/null || fail "the included Node.js does not start; it needs the package libatomic1 or libatomic"
  choose "$node"
fi
# A later version is not remembered, because bin/flotilla has to check which of its flags that version knows.
[ -z "$later" ] || { echo "$later" && exit; }
fail "Node.js 26 was not found; install it, or name it in FLOTILLA_NODEJS. In a checkout: make setup"
