#!/bin/bash
# A laptop that reports itself as a Mac with arm64. Its user is not root, and has Node.js, npm, Git, ssh and BSD's tar.
# BusyBox stands in for the basic tools of a Mac, and refuses GNU's long options.
#   mac-laptop.sh make DIR         creates it, and installs this checkout's npm package there
#   mac-laptop.sh run DIR SCRIPT   runs a script as its user, whose home directory is DIR/home
set -euo pipefail
checkout=$(cd "$(dirname "$0")/../.." && pwd)
dir=$2 uid=60501
tools='basename cat chmod cp cut dirname env grep head id ln ls mkdir mktemp mv readlink rm sed sleep sort tail touch tr'

script() { printf '#!/bin/sh\n%s\n' "$2" >"$dir/bin/$1" && chmod +x "$dir/bin/$1"; }

make_tools() {
  "$checkout/scripts/need.sh" bsdtar=libarchive-tools busybox=busybox-static shasum=perl ssh=openssh-client
  mkdir -p "$dir"/{bin,empty,home/.ssh}
  cp "$checkout/node_modules/.bin/node" /usr/bin/{git,ssh,perl,shasum} "$dir/bin"
  cp /usr/bin/dash "$dir/bin/sh"
  cp /usr/bin/bsdtar "$dir/bin/tar"
  cp "$(command -v busybox)" "$(command -v setpriv)" /usr/bin/mount "$checkout/test/vm/as-mac.cjs" "$dir"
  cp -RL "$(dirname "$(readlink -f "$(command -v npm)")")/.." "$dir/npm"
  script npm "exec node $dir/npm/bin/npm-cli.js \"\$@\""
  for tool in $tools; do
    script "$tool" "case \" \$* \" in *' --'[a-z]*) echo '$tool: illegal option' >&2 && exit 64 ;; esac
exec $dir/busybox $tool \"\$@\""
  done
  script printenv 'eval "[ -n \"\${$1+set}\" ] && printf \"%s\\n\" \"\$$1\""'
  script uname 'case $* in -m) echo arm64 ;; -sm) echo Darwin arm64 ;; -n) echo mac ;; *) echo Darwin ;; esac'
  echo "ada:x:$uid:$uid::$dir/home:/bin/sh" >"$dir/passwd"
  # npm then has most packages in its cache.
  mkdir "$dir/home/.npm" && cp -R "$(npm config get cache)/_cacache" "$dir/home/.npm" || true
  printf 'registry=%s\nprefix=%s\nupdate-notifier=false\naudit=false\n' "$(npm config get registry)" "$dir/home/npm" \
    >"$dir/home/.npmrc"
}

run() {
  chown -R "$uid:$uid" "$dir/home"
  exec unshare --mount sh -ec '
    dir=$1 uid=$2
    "$dir/mount" --bind "$dir/passwd" /etc/passwd
    for one in /usr/local/bin /usr/sbin; do "$dir/mount" --bind "$dir/empty" $one; done
    "$dir/mount" --bind "$dir/bin" /usr/bin
    cd "$dir/home"
    exec "$dir/setpriv" --reuid=$uid --regid=$uid --clear-groups "$dir/busybox" env -i HOME="$dir/home" \
      PATH="$dir/home/npm/bin:/usr/bin" NODE_OPTIONS="--require $dir/as-mac.cjs" NO_COLOR=1 \
      ${NODE_EXTRA_CA_CERTS:+NODE_EXTRA_CA_CERTS="$NODE_EXTRA_CA_CERTS"} sh -ec "$3"' sh "$dir" $uid "$1"
}

case $1 in
  make)
    make_tools
    (cd "$checkout" && npm pack --ignore-scripts --loglevel=error --pack-destination "$dir/home" >/dev/null)
    chmod -R a+rX "$dir"
    # The script of koffi would load its part for a Mac.
    run 'npm install --global --ignore-scripts --prefer-offline --loglevel=error ./flotilla-*.tgz >&2'
    ;;
  run) run "$3" ;;
esac
