#!/bin/bash
# Runs the benchmarks. As root, it first installs the programs and images that several of them need; the others install
# their own. Without root, benchmarks that need it are left out.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ "$(id -u)" = 0 ]; then
  packaging/dependencies.sh >&2
  scripts/need.sh docker-registry=docker-registry curl=curl git=git unshare=util-linux pgrep=procps tini=tini \
    etcd=etcd-server >&2
  [ -n "${FLOTILLA_TEST_MIRROR:-}" ] || examples/images/registry.sh url >/dev/null || node examples/images/build.ts >&2
fi
FLOTILLA_TEST_MIRROR=${FLOTILLA_TEST_MIRROR:-$(examples/images/registry.sh url || true)}
export FLOTILLA_TEST_MIRROR
exec node test/bench/main.ts
