#!/bin/bash
# Runs the tests that start containers, with images built from Debian packages and served on loopback. Needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/node_modules/.bin:$PATH
[ -n "${IS_CHECKED:-}" ] || scripts/can-run-containers.sh >&2
scripts/e2e-packages.sh >&2
node examples/images/build.ts >&2
FLOTILLA_TEST_MIRROR=$(examples/images/registry.sh url)
export FLOTILLA_TEST_MIRROR
reporters=()
[[ $* == *--reporter* ]] || reporters=(--reporter=default)
reporters+=(--reporter=./test/suites/reporter.ts)
exec vitest run --config vitest.e2e.config.ts "$@" "${reporters[@]}"
