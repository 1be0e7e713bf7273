#!/bin/bash
# Prints the targets of the Makefile in groups. A target is in the first group whose pattern matches its name.
set -euo pipefail
left=$(sed -nE 's/^([a-z0-9-]+):.*## /\1\t/p' "$(dirname "$0")/../Makefile")
group() {  # group TITLE PATTERN
  echo "$1"
  grep -E "^($2)\s" <<<"$left" | sed 's/^/  /' | expand -t 20
  echo
  left=$(grep -vE "^($2)\s" <<<"$left" || true)
}
group 'Every day' 'help|demo|build|fmt|check|unit|test|e2e|stress|docs'
group 'Installing and maintaining' 'setup|package|demo-\S+|lint\S*|golden|ui-screenshot'
group 'Clusters on this machine' 'labs?'
group 'Longer tests, comparisons and benchmarks' '\S+'
