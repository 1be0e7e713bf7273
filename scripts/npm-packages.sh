#!/bin/bash
# Installs the npm packages of the lock file. One of them is Node 26, which runs everything here; npm itself may come
# with Node 18.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! command -v npm >/dev/null; then
  echo 'npm is not on the PATH. Install it: sudo apt-get install -y nodejs npm libatomic1' >&2
  echo 'If only your own user has npm, as with nvm, run make like this: sudo env "PATH=$PATH" make …' >&2
  exit 1
fi
case $(uname -m) in aarch64 | arm64) arch=arm64 ;; *) arch=x64 ;; esac
included=node_modules/node-linux-$arch/bin/node
install() { "$@" ci --ignore-scripts --no-audit --no-fund --loglevel=error; }

install npm
if [ -x "$included" ] && [ "$(node -p 'process.versions.node.split(".")[0]')" -lt 26 ]; then
  # The npm of an older Node skips packages that require a newer one (the compilers' binaries): install again with
  # Node 26.
  own=$(mktemp -d)
  trap 'rm -rf "$own"' EXIT
  cp "$included" "$own/node"
  # Debian splits npm over these directories; only Debian's own Node searches them by default.
  export NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs:/usr/lib/$(uname -m)-linux-gnu/nodejs
  NODE_OPTIONS=--no-deprecation PATH=$own:$PATH install "$own/node" "$(readlink -f "$(command -v npm)")"
fi
# npm 9 doesn't create this link, because the package for the other architecture has one of the same name.
if [ -x "$included" ]; then ln -sfn "../node-linux-$arch/bin/node" node_modules/.bin/node; fi
touch node_modules
