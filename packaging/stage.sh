#!/bin/sh
# stage.sh DIR [amd64|arm64]: copies all that an installation for Linux consists of to DIR. If this installation lacks
# the binaries for that architecture, npm fetches them. NOTE: this also runs on a Mac, so it only uses POSIX options.
set -eu
. "${0%/*}/common.sh"
umask 022
target=$1 arch=$(npm_arch "${2:-}")
addon_name=@koromix/koffi-linux-$arch node_name=node-linux-$arch
[ -f "$home/dist/files.json" ] || fail "not built yet; run \`make build\` in $home"
mkdir -p "$target"
target=$(cd "$target" && pwd -P)
work=$target/.work
mkdir "$work"

# copy FROM TO PATH…
copy() {
  from=$1 to=$2
  shift 2
  mkdir -p "$to"
  { plain_tar -c -h -f - -C "$from" "$@" || : >"$work/failed"; } | tar -x -o -f - -C "$to"
  [ ! -e "$work/failed" ] || fail "$from is incomplete; install Flotilla again"
}

# npm checks the versions and the digests of the lock file, of which the build has kept this part.
fetch_binaries() {
  echo "Fetching Node.js and the native parts for Linux on $1" >&2
  cp "$home/dist/binaries/$arch.package.json" "$work/package.json"
  cp "$home/dist/binaries/$arch.lock.json" "$work/package-lock.json"
  (cd "$work" && npm ci --ignore-scripts --no-bin-links --prefer-offline --no-audit --no-fund --loglevel=error >/dev/null) ||
    fail "npm could not fetch $node_name and $addon_name"
  addon=$work/node_modules/$addon_name node=$work/node_modules/$node_name
}

koffi=$(npm_package koffi) || fail "the npm package koffi is missing; install Flotilla again"
addon=$(npm_package "$addon_name") || addon=
node=$(npm_package "$node_name") || node=
# For this machine itself, its own Node.js is enough.
if [ $# = 1 ]; then
  [ -n "$addon" ] || fail "$addon_name is missing; install Flotilla again, with its optional dependencies"
elif [ -z "$addon" ] || [ -z "$node" ]; then
  ! has npm || fetch_binaries "$2"
  [ -n "$addon" ] || fail "this installation lacks the binaries for $2; install npm, which fetches them"
fi

# dist/ also has the previous build, and compiled code.
copy "$home" "$target" bin packaging package.json LICENSE README.md CHANGELOG.md docs dist/files.json \
  $(tr -d '[]"' <"$home/dist/files.json" | tr , '\n' | sed 's|^|dist/|')
[ ! -d "$home/share" ] || copy "$home" "$target" share
modules=$target/node_modules
copy "$koffi" "$modules/koffi" package.json LICENSE.txt index.cjs src/koffi/index.cjs src/koffi/src/static.cjs
copy "$addon" "$modules/$addon_name" package.json index.js "linux_$arch"
if [ -n "$node" ]; then
  is_pinned_node "$node/bin/node" "$arch" || fail "$node/bin/node does not have the digest in packaging/node.sha256"
  copy "$node" "$modules/$node_name" bin/node LICENSE
fi
rm -rf "$work"
chmod -R u=rwX,go=rX "$target"
