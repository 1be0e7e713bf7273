#!/bin/bash
# wireguard-go.sh SUITE: prints the path of the wireguard-go of this Debian suite, which it downloads once. The machine's
# own packages and their sources don't change.
set -euo pipefail
dir=${XDG_CACHE_HOME:-$HOME/.cache}/flotilla-wireguard-go/$1
if [ ! -x "$dir/wireguard-go" ]; then
  keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  "$(dirname "$0")/../../../scripts/need.sh" "$keyring=debian-archive-keyring" >&2
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  mkdir -p lists/partial "$dir"
  echo "deb [signed-by=$keyring] http://deb.debian.org/debian $1 main" >sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::Cache=$work"
    -o "Dir::State::lists=$work/lists" -o Dir::State::status=/dev/null -o Acquire::Languages=none)
  "${apt[@]}" update >&2
  "${apt[@]}" download wireguard-go >&2
  dpkg -x wireguard-go_*.deb .
  mv usr/bin/wireguard-go "$dir/"
fi
echo "$dir/wireguard-go"
