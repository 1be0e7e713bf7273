#!/bin/bash
# with-images.sh COMMAND…: runs COMMAND with FLOTILLA_TEST_MIRROR set to a registry on loopback, which serves a
# busybox image built from Debian packages. Needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/need.sh docker-registry=docker-registry git=git xz=xz-utils bzip2=bzip2 tini=tini slirp4netns=slirp4netns >&2
node examples/images/build.ts busybox >&2
FLOTILLA_TEST_MIRROR=$(examples/images/registry.sh url)
export FLOTILLA_TEST_MIRROR
exec scripts/isolated.sh "$@"
