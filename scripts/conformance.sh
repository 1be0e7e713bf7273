#!/bin/bash
# Runs the conformance cases; where containers can run, also those that build images.
set -euo pipefail
cd "$(dirname "$0")/.."
run=(node test/conformance/run.ts "$@")
if scripts/can-run-containers.sh >&2; then exec scripts/with-images.sh "${run[@]}"; else exec "${run[@]}"; fi
