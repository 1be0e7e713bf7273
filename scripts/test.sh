#!/bin/bash
# test.sh [test] [test-long | test-ci]: runs the suites of these make targets. It skips the tests that this machine
# can't run; with NEED_E2E=1, skipping those with containers or a browser is a failure. It ends with a summary that is
# short enough for logs that keep only their last lines. The last line is: N passed, N failed.
# test.sh simulations: runs the parts of `make test-long` that are no test files.
set -uo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/node_modules/.bin:$PATH
passed=0 failed=0 lines_max=20 skipped_max=6
make=(make --no-print-directory -s -o build)
COUNTS=$(mktemp -d)
export COUNTS
background=
trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null; rm -rf "$COUNTS"' EXIT
touch "$COUNTS"/{all-failures,all-skipped,all-durations,parts}
# In the release check, the simulations follow other tests, whose logs have to stay.
[ "$*" = simulations ] || rm -rf .cache/test-logs
mkdir -p .cache
[ -t 1 ] && export FORCE_COLOR=1

add() {  # add NAME PASSED FAILED: records the result of a part
  passed=$((passed + $2)) failed=$((failed + $3))
  printf '%-32s %5d passed, %d failed\n' "$1" "$2" "$3" >>"$COUNTS/parts"
}

timed() {  # timed NAME COMMAND…: runs a part, and records its duration
  local name=$1 began=$SECONDS code; shift
  "$@"
  code=$?
  echo "$((SECONDS - began)) ($name)" >>"$COUNTS/all-durations"
  return $code
}

unfinished() {  # unfinished NAME [HOW]: records a run that ended without a count, with the end of its output
  local last
  last=$(grep -vE '^\s*$|^make[^ ]*: ' "$COUNTS/output" | tail -3 | cut -c1-200 | tr '\n' '\t')
  printf '%s %s\t%s\n' "$1" "${2:-did not finish}" "$last" >>"$COUNTS/all-failures"
  add "$1" 0 1
}

suite() {  # suite NAME COMMAND…: runs a vitest command, and adds its counts
  local name=$1 p f
  rm -f "$COUNTS/counts"
  timed "$@" --reporter=default --reporter="$PWD/test/count-reporter.ts" 2>&1 | tee "$COUNTS/output"
  [ -s "$COUNTS/counts" ] || { unfinished "$name"; return; }
  cat "$COUNTS/durations" >>"$COUNTS/all-durations"
  cat "$COUNTS/skipped" >>"$COUNTS/all-skipped"
  read -r p f < <(awk '{ p += $1; f += $2 } END { print p, f }' "$COUNTS/counts")
  cat "$COUNTS/failures" >>"$COUNTS/all-failures"
  add "$name" "$p" "$f"
}

# Counts the output of a command whose last line is "N passed, N failed", and collects its failures.
count() {  # count NAME <OUTPUT
  local name=$1 lines
  cat >"$COUNTS/output"
  grep '^SKIPPED ' "$COUNTS/output" >>"$COUNTS/all-skipped"
  if [[ $(tail -1 "$COUNTS/output") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
    add "$name" "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"
    [ "${BASH_REMATCH[2]}" -gt 0 ] || return 0
    lines=$(grep -E '^(SEED=|FAIL |round [0-9]+: |  [^ ]+: )|NOT CAUGHT' "$COUNTS/output" ||
      grep -v '^\s*$' "$COUNTS/output" | tail -4 | head -3)
    sed -E "s/^ */$name: /" <<<"$lines" | tr '\t' ' ' | cut -c1-220 >>"$COUNTS/all-failures"
  else unfinished "$name"; fi
}

counted() {  # counted NAME TARGET…: runs such a make target
  timed "$1" "${make[@]}" "${@:2}" 2>&1 | tee "$COUNTS/printed"
  count "$1" <"$COUNTS/printed"
}

failures() {  # prints the failures; the more there are, the fewer lines of each
  local count each
  count=$(wc -l <"$COUNTS/all-failures")
  [ "$count" -gt 0 ] || return
  each=$((lines_max / count)); [ "$each" -ge 1 ] || each=1
  head -n "$lines_max" "$COUNTS/all-failures" | awk -F '\t' -v each="$each" '{
    print "FAILED " $1
    for (i = 2; i <= NF && i <= each; i++) if ($i != "") print "    " $i
  }'
  [ "$count" -le "$lines_max" ] || echo "… and $((count - lines_max)) more above"
}

with_containers() {  # with_containers suite|counted NAME …: runs the part, or says why it can't
  if [ -z "$obstacle" ]; then "$@"; else echo "SKIPPED $2: $obstacle" >>"$COUNTS/parts"; fi
}

# The long tests that the change concerns, and which of them CI runs.
additions=.cache/test-additions.txt
is_due() { [ "$SUITE" != short ] && { [ "$SUITE" != ci ] || grep -qx "runs $1" $additions; }; }

left_out() {  # prints how many long tests CI has added, and the first of those that it had no time for
  local names
  mapfile -t names < <(sed -n 's/^left-out //p' $additions)
  echo "Long tests that ran for this change: $(grep -c '^runs ' $additions) ($additions)"
  [ ${#names[@]} = 0 ] || echo "LEFT OUT ${#names[@]} more, for lack of time: ${names[*]:0:3}${names[3]:+ …}"
}

# These runs are short here; their own make targets run them for longer.
long_suite() {
  ! is_due wal-crash || counted 'log under kill -9' wal-crash KILLS=10
  ! is_due chaos || with_containers counted 'managers under faults' chaos EPISODES=6
  # The summary names the missing sets.
  [ -d "${CASES:-}" ] || return 0
  ! is_due raft-vectors || counted 'cases of the consensus core' raft-vectors
  ! is_due conformance || counted 'cases of the Compose language' conformance
}

# Checks and simulations have no deadlines, so they use the processor time that the other tests leave.
checks=(check-format check-types lint)
has_checks() { [ "$SUITE" != long ] && [ "$SUITE" != simulations ]; }
in_idle_time() {
  local target
  idle() { timed "$1, in idle time" nice -n 19 "${make[@]}" "$@" >"$COUNTS/$1" 2>&1; }
  if has_checks; then
    for target in "${checks[@]}"; do idle "$target" && touch "$COUNTS/$target.passed"; done
  fi
  [ "$SUITE" != short ] || return 0
  # Each simulation plays one seed in any case, because its stand-ins break when a module moves.
  local operators=1 clusters=1
  ! is_due sim-operators || operators=100
  ! is_due sim || clusters=${SEEDS:-300}
  idle sim-operators SEEDS=$operators
  idle sim SEEDS="$clusters"
  for target in sim-deployments sim-mounts; do idle $target SEEDS=1; done
  ! is_due mutations || idle mutations SEEDS=5
}

count_checks() {  # each counts as one test
  local target
  for target in "${checks[@]}"; do
    tee "$COUNTS/output" <"$COUNTS/$target"
    if [ -e "$COUNTS/$target.passed" ]; then add "make $target" 1 0; else unfinished "make $target" failed; fi
  done
}

count_simulations() {
  shown() { tail -40 "$COUNTS/$2" && count "$1" <"$COUNTS/$2"; }
  [ "$SUITE" != short ] || return 0
  shown 'simulated operators' sim-operators
  shown 'simulated clusters' sim
  shown 'simulated deployments' sim-deployments
  shown 'simulated mounts' sim-mounts
  ! is_due mutations || shown 'known mistakes' mutations
}

summary() {
  local count
  sort -rn "$COUNTS/all-durations" >.cache/test-durations.txt
  printf '\nSummary, after %d min %d s (durations: .cache/test-durations.txt)\n' $((SECONDS / 60)) $((SECONDS % 60))
  cat "$COUNTS/parts"
  [ "$SUITE" != ci ] || left_out
  node test/conformance/missing-sets.ts
  tee .cache/test-skipped.txt <"$COUNTS/all-skipped" | sed -n "1,${skipped_max}p"
  count=$(wc -l <"$COUNTS/all-skipped")
  [ "$count" -le "$skipped_max" ] || echo "SKIPPED … and $((count - skipped_max)) more: .cache/test-skipped.txt"
  failures
  [ ! -d .cache/test-logs ] || echo "The daemons' logs of the failed tests are in .cache/test-logs"
  echo "$passed passed, $failed failed"
}

case $(printf '%s\n' "$@" | sort -u | xargs) in
  test) SUITE=short ;;
  test-long) SUITE=long ;;
  'test test-long') SUITE=all ;;
  test-ci | 'test test-ci') SUITE=ci ;;
  simulations) SUITE=simulations ;;
  *) echo 'usage: test.sh [test] [test-long | test-ci], or test.sh simulations' >&2; exit 2 ;;
esac
if [ "$SUITE" = ci ] && ! node test/suites/list-additions.ts | tee $additions; then
  printf 'FAILED the tests for this change could not be chosen\n0 passed, 1 failed\n'
  exit 1
fi
# Why tests can't start containers here. It stays empty if they can.
obstacle=
{ scripts/can-run-containers.sh && SUITE=$SUITE scripts/e2e-packages.sh; } 2>&1 | tee "$COUNTS/output" ||
  obstacle=$(tail -1 "$COUNTS/output" | grep . || echo 'their packages could not be installed')
if [ -n "$obstacle" ] && [ -n "${NEED_E2E:-}" ]; then
  printf 'FAILED the end-to-end tests must run, but: %s\n0 passed, 1 failed\n' "$obstacle"
  exit 1
fi
# strace simulates failing syncs.
[ "$SUITE" = short ] || scripts/need.sh strace=strace
# Tests start hundreds of programs from their TypeScript source. With a cache, Node.js removes their types only once.
export NODE_COMPILE_CACHE=$PWD/.cache/compiled-tests
[ "$SUITE" = simulations ] || suite 'unit tests' env SUITE="$SUITE" vitest run --reporter=./test/suites/reporter.ts
# These begin after the unit tests, which leave no idle time. They get a process group, so that all can be ended at once.
set -m
in_idle_time </dev/null &
background=$!
set +m
long_suite
[ "$SUITE" = simulations ] || with_containers suite 'end-to-end tests' env SUITE="$SUITE" IS_CHECKED=1 scripts/e2e.sh
wait
background=
! has_checks || count_checks
count_simulations
summary
[ "$failed" = 0 ]
