#!/bin/sh
# For `flotilla setup`, `node add` and `swarm upgrade`: runs on-node.sh as root on a machine.
#   over-ssh.sh DESTINATION PACKAGE [OPTION OF SSH…]
# An empty DESTINATION is this machine. PACKAGE is a file, or `--copy=ARCH` for a copy of this installation. With
# `--check`, it only logs in, and with `--keep`, it sends no package. NOTE: this also runs on a Mac.
# The variables NODE_… of on-node.sh travel as files, so that no command line shows them and no shell interprets them.
set -eu
. "${0%/*}/common.sh"
destination=$1 package=$2
shift 2
[ -z "$destination" ] || has ssh || fail "ssh is not installed: sudo apt-get install -y openssh-client"
[ "$package" != --check ] || exec ssh "$@" -n -T -- "$destination" true
work=$(mktemp -d /var/tmp/flotilla.XXXXXXXX)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP

cp "$home/packaging/on-node.sh" "$home/packaging/common.sh" "$work"
for name in NODE_ID NODE_UNLOCK_KEY NODE_TOKEN NODE_MANAGER NODE_ADDRESS NODE_VERSION NODE_SETUP; do
  printenv $name >"$work/$name" || true
  unset $name
done
case $package in
  --copy=*) "$home/packaging/stage.sh" "$work/copy" "${package#*=}" ;;
  --keep) : >"$work/keep" ;;
  *.deb) cp "$package" "$work/flotilla.deb" ;;
  *) cp "$package" "$work/flotilla.tar.gz" ;;
esac
if [ -z "$destination" ]; then
  sh "$work/on-node.sh"
  exit
fi

# The user's shell there may be any, so the commands are simple.
there=$(plain_tar -c -z -f - -C "$work" . | ssh "$@" -T -- "$destination" \
  "sh -c 'd=\$(mktemp -d /var/tmp/flotilla.XXXXXXXX) && { tar -x -o -z -f - -C \$d && echo && echo \$d || rm -r \$d; }'" |
  grep -x '/var/tmp/flotilla\.[A-Za-z0-9]*') || fail "the package could not be copied to $destination"
# With a terminal, sudo can ask for a password.
if [ -t 0 ]; then terminal=-t; else terminal='-n -T'; fi
ssh "$@" $terminal -- "$destination" "sh $there/on-node.sh"
