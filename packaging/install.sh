#!/bin/sh
# Installs or upgrades Flotilla for the whole machine: a copy in /opt/flotilla that belongs to root, the command, the
# group and the service. Containers keep running.
#   install.sh [--no-start]   --no-start: a first installation neither enables nor starts the service
set -eu
. "${0%/*}/common.sh"
case $* in '' | --no-start) ;; *) fail "usage: install.sh [--no-start]" ;; esac
! has_debian_package || fail "the Debian package is installed: upgrade that, or remove it first (apt-get remove flotilla)"
check_nft
as_root "$@"

unit=/etc/systemd/system/flotilla.service
when=first
[ ! -e "$unit" ] && [ $# = 0 ] || when=again

if [ "$home" != "$prefix" ]; then
  npm_package "@koromix/koffi-linux-$(npm_arch)" >/dev/null || fail "this is not the package for $(uname -m)"
  rm -rf "$prefix.new" "$prefix.old"
  trap 'rm -rf "$prefix.new" "$prefix.old"' EXIT
  "$home/packaging/stage.sh" "$prefix.new"
fi
"$home/packaging/dependencies.sh"
if [ "$home" != "$prefix" ]; then
  "$prefix.new/bin/flotilla" --help >/dev/null || fail "the new version does not run on this machine, so it was not installed"
  # After a power cut, the new version must not have empty files.
  sync -f "$prefix.new"
  [ ! -e "$prefix" ] || mv "$prefix" "$prefix.old"
  mv "$prefix.new" "$prefix"
  rm -rf "$prefix.old"
fi
# SELinux only lets systemd start programs with the labels of their place.
! has restorecon || restorecon -R "$prefix"

mkdir -p /usr/local/bin "${unit%/*}"
# A link is a unit that the administrator has masked. systemd would also take an empty file for that.
if [ ! -L "$unit" ]; then
  sed "s|@HOME@|$prefix|" "$prefix/packaging/flotilla.service" >"$unit.new"
  mv "$unit.new" "$unit"
fi
# The command comes after the unit, because `flotilla setup` keeps an installation that has it.
# A link of `npm install --global` is npm's to change.
case $(readlink /usr/local/bin/flotilla) in
  *node_modules/*) ;;
  *) ln -sfn "$prefix/bin/flotilla" /usr/local/bin/flotilla ;;
esac
[ ! -d /usr/local/share ] || find /usr/local/share -lname "$prefix/*" -delete
[ ! -d "$prefix/share" ] || (cd "$prefix" && find share -type f | while read -r file; do
  mkdir -p "/usr/local/${file%/*}" && ln -sfn "$prefix/$file" "/usr/local/$file"
done)
"$prefix/packaging/activate.sh" $when
