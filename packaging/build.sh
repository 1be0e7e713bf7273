#!/bin/bash
# build.sh DIR [amd64|arm64…]: makes the Debian package and the tarball of each architecture from dist/, and the
# npm package of the command alone.
#   PACKAGE_FORMATS (deb tar client)   PACKAGE_LEVEL: of the compression, from 1 to 9 (6)
set -euo pipefail
. "${0%/*}/common.sh"
umask 022
mkdir -p "$1"
out=$(cd "$1" && pwd -P)
shift
[ $# -gt 0 ] || set -- amd64 arm64
formats=${PACKAGE_FORMATS:-deb tar client} level=${PACKAGE_LEVEL:-6}
version=$(version_of "$home")
# The same commit gives the same files.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$home" log -1 --format=%ct 2>/dev/null || date +%s)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

make_tarball() {
  local file=$out/${tree##*/}.tar.gz
  tar -c -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" "${tree##*/}" |
    gzip -n "-$level" >"$file"
  echo "$file"
}

make_deb() {
  local deb=$work/deb-$arch file=$out/flotilla_${version}_$arch.deb
  local lib=$deb/usr/lib/flotilla
  mkdir -p "$deb"/{DEBIAN,usr/bin,usr/lib/systemd/system,usr/share/doc/flotilla}
  cp -al "$tree" "$lib"
  ln -s ../lib/flotilla/bin/flotilla "$deb/usr/bin/flotilla"
  sed 's|@HOME@|/usr/lib/flotilla|' "$lib/packaging/flotilla.service" >"$deb/usr/lib/systemd/system/flotilla.service"
  [ ! -d "$lib/share" ] || cp -R "$lib/share" "$deb/usr/"
  [ ! -d "$deb/usr/share/zsh" ] || mv "$deb"/usr/share/zsh/{site-functions,vendor-completions}
  cat "$lib/LICENSE" "$lib/dist/licenses.md" >"$deb/usr/share/doc/flotilla/copyright"
  ln -s ../../../lib/flotilla/docs "$deb/usr/share/doc/flotilla/docs"
  install -m 755 "$lib"/packaging/debian/{postinst,prerm,postrm} "$deb/DEBIAN"
  # For dpkg, a version with ~ comes before the release.
  sed "s/@VERSION@/${version/-/\~}/; s/@ARCH@/$arch/; s/@SIZE@/$(du -sk "$deb/usr" | cut -f1)/" \
    "$lib/packaging/debian/control" >"$deb/DEBIAN/control"
  (cd "$deb" && find usr -type f -print0 | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
  dpkg-deb --root-owner-group -Zzstd "-z$level" --build "$deb" "$file" >/dev/null
  echo "$file"
}

if [[ " $formats " == *" client "* ]]; then
  cp "$home/dist/client.tar.gz" "$out/flotilla-client-$version.tgz"
  echo "$out/flotilla-client-$version.tgz"
fi
for arch in "$@"; do
  [[ $arch == amd64 || $arch == arm64 ]] || fail "there are packages for amd64 and arm64, not for $arch"
  tree=$work/flotilla-$version-linux-$arch
  "$home/packaging/stage.sh" "$tree" "$arch"
  for format in $formats; do
    case $format in
      tar) make_tarball ;;
      deb) make_deb ;;
      client) ;;
      *) fail "PACKAGE_FORMATS takes deb, tar and client, not $format" ;;
    esac
  done
done
