#!/bin/bash
# stress.sh [FILE…]: runs test files again and again beside a busy processor, to find those that fail by chance.
# Without names, it takes the test files that are new or changed since BASE. Last line: N passed, N failed.
#   RUNS (20)   BASE (the upstream branch, or else HEAD)
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/node_modules/.bin:$PATH
files=("$@") runs=${RUNS:-20} kinds=('test/*.test.ts' 'test/*.e2e.ts')
[[ $runs =~ ^[1-9][0-9]*$ ]] || { echo "RUNS must be a number above 0, not $runs" >&2; exit 2; }
if [ $# = 0 ]; then
  base=${BASE:-$(git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)}
  changed=$(git diff --name-only --diff-filter=d "$base" -- "${kinds[@]}" &&
    git ls-files --others --exclude-standard -- "${kinds[@]}")
  [ -n "$changed" ] || { echo "no test file has changed since $base; set BASE=COMMIT or ONLY=FILE" >&2; exit 2; }
  mapfile -t files <<<"$changed"
fi
units=() e2e=()
for file in "${files[@]}"; do
  [ -e "$file" ] || { echo "there is no test file $file" >&2; exit 2; }
  if [[ $file == *test/e2e* ]]; then e2e+=("$file"); else units+=("$file"); fi
done
[ ${#e2e[@]} = 0 ] || scripts/can-run-containers.sh >&2

while kill -0 $$ 2>/dev/null; do :; done &
passed=0 failed=0 logs=.cache/test-logs
mkdir -p $logs
for run in $(seq "$runs"); do
  log=$logs/stress-$run.log
  if { [ ${#units[@]} = 0 ] || vitest run "${units[@]}"; } >"$log" 2>&1 &&
    { [ ${#e2e[@]} = 0 ] || IS_CHECKED=1 scripts/e2e.sh "${e2e[@]}"; } >>"$log" 2>&1; then
    passed=$((passed + 1))
    rm "$log"
    echo "run $run of $runs: passed"
  else
    failed=$((failed + 1))
    echo "run $run of $runs: FAILED; see $log"
  fi
done
echo "$passed passed, $failed failed"
[ "$passed" -gt 0 ] && [ "$failed" = 0 ]
