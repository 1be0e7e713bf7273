#!/bin/bash
# need-debian.sh SUITE PACKAGE: unpacks a package of another Debian release in a directory of its own, unless that
# exists, and prints it. The machine's own package lists stay as they are.
set -euo pipefail
prefix=/var/cache/flotilla/programs/debian-$1-$2
if [ ! -d "$prefix" ]; then
  mkdir -p "${prefix%/*}"
  work=$(mktemp -d "$prefix.XXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  mkdir -p lists/partial
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian $1 main" >sources.list
  apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists"
    -o "Dir::Cache=$work" -o APT::Sandbox::User=root)
  "${apt[@]}" update >&2
  "${apt[@]}" download "$2/$1" >&2
  dpkg-deb --extract ./*.deb files
  # Another test may have been faster.
  mv -T files "$prefix" || [ -d "$prefix" ]
fi
echo "$prefix"
