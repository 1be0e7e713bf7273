#!/bin/bash
# Runs the benchmarks. As root, it first installs the programs and images that several of them need; the others install
# their own. They then get a network of their own, so the machine's firewall and routes don't change.
# Without root, benchmarks that need it are left out.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -z "${RELEASE:-}" ] || scripts/build-release.sh "$RELEASE" >&2
[ "$(id -u)" = 0 ] || exec node test/bench/main.ts
packaging/dependencies.sh >&2
scripts/need.sh docker-registry=docker-registry curl=curl git=git unshare=util-linux pgrep=procps tini=tini \
  slirp4netns=slirp4netns etcd=etcd-server 'chromium|google-chrome=chromium' >&2
node examples/images/build.ts >&2
FLOTILLA_TEST_MIRROR=$(examples/images/registry.sh url)
export FLOTILLA_TEST_MIRROR
exec scripts/isolated.sh node test/bench/main.ts
