#!/bin/bash
# test.sh [test] [test-long]: runs the suites of these make targets. Without root, it skips the tests that start
# containers. At the end it lists what was skipped and what failed, briefly enough for logs that keep only their last
# lines. The last line is: N passed, N failed.
set -uo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/node_modules/.bin:$PATH
passed=0 failed=0 lines_max=20
make=(make --no-print-directory -s -o build)
COUNTS=$(mktemp -d)
export COUNTS
trap 'rm -rf "$COUNTS"' EXIT
touch "$COUNTS"/{all-failures,all-skipped,unstable}
[ -t 1 ] && export FORCE_COLOR=1

add() { passed=$((passed + $1)) failed=$((failed + $2)); }

unfinished() {  # unfinished NAME [HOW]: records a run that ended without a count, with the end of its output
  local last
  last=$(grep -vE '^\s*$|^make[^ ]*: ' "$COUNTS/output" | tail -3 | cut -c1-200 | tr '\n' '\t')
  printf '%s %s\t%s\n' "$1" "${2:-did not finish}" "$last" >>"$COUNTS/all-failures"
  add 0 1
}

run_suite() {  # run_suite COMMAND…: runs a vitest command; fails if it ended without counts
  rm -f "$COUNTS/counts"
  "$@" --reporter=default --reporter="$PWD/test/count-reporter.ts" 2>&1 | tee "$COUNTS/output"
  [ -s "$COUNTS/counts" ]
}

# Adds the counts of a vitest command. If no more than REPEATS files have failures, they run once more, alone: on a busy
# machine, containers may run out of time. If they pass then, the result names them, because they need a fix, too.
suite() {  # suite NAME REPEATS COMMAND…
  local name=$1 repeats_max=$2 p f again=(); shift 2
  run_suite "$@" || { unfinished "$name"; return; }
  cat "$COUNTS/skipped" >>"$COUNTS/all-skipped"
  mapfile -t again < <(awk '$2 > 0 { print $3 }' "$COUNTS/counts")
  if [ ${#again[@]} -gt 0 ] && [ ${#again[@]} -le "$repeats_max" ] && [[ " ${again[*]} " != *" - "* ]]; then
    awk '$2 == 0' "$COUNTS/counts" >"$COUNTS/clean"
    echo "$name: once more, alone: ${again[*]}"
    run_suite "$@" --no-file-parallelism "${again[@]}" || { unfinished "$name"; return; }
    awk '$2 == 0 { print $3 }' "$COUNTS/counts" >>"$COUNTS/unstable"
    cat "$COUNTS/clean" >>"$COUNTS/counts"
  fi
  read -r p f < <(awk '{ p += $1; f += $2 } END { print p, f }' "$COUNTS/counts")
  cat "$COUNTS/failures" >>"$COUNTS/all-failures"
  echo "$name: $p passed, $f failed"
  add "$p" "$f"
}

# Runs a command whose last line is "N passed, N failed", and collects its failures.
counted() {  # counted NAME COMMAND…
  local name=$1 lines; shift
  "$@" 2>&1 | tee "$COUNTS/output"
  grep '^SKIPPED ' "$COUNTS/output" >>"$COUNTS/all-skipped"
  if [[ $(tail -1 "$COUNTS/output") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
    add "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"
    [ "${BASH_REMATCH[2]}" -gt 0 ] || return 0
    lines=$(grep -E '^(SEED=|FAIL |round [0-9]+: |  [^ ]+: )|NOT CAUGHT' "$COUNTS/output" ||
      grep -v '^\s*$' "$COUNTS/output" | tail -4 | head -3)
    sed -E "s/^ */$name: /" <<<"$lines" | tr '\t' ' ' | cut -c1-220 >>"$COUNTS/all-failures"
  else unfinished "$name"; fi
}

check() {  # check TARGET: runs a make target, which counts as one test
  if "${make[@]}" "$1" 2>&1 | tee "$COUNTS/output"; then add 1 0; else unfinished "make $1" failed; fi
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

is_root() { [ "$(id -u)" = 0 ]; }
skip() { echo "SKIPPED $1" >>"$COUNTS/all-skipped"; }

short_suite() {
  for target in check-format check-types lint; do check "$target"; done
  suite unit 0 vitest run
}

# The simulations are short here; their own make targets run them for longer.
long_suite() {
  counted 'log under kill -9' "${make[@]}" wal-crash KILLS=10
  counted 'cases of the consensus core' "${make[@]}" raft-vectors
  counted 'cases of the Compose language' "${make[@]}" conformance
  if is_root; then
    counted 'managers under faults' "${make[@]}" chaos EPISODES=10
  else skip 'managers under faults: they need root'; fi
}

# These have no deadlines, so they use the processor time that the end-to-end tests leave.
start_simulations() {
  {
    nice -n 19 "${make[@]}" sim-operators SEEDS=150 >"$COUNTS/operators" 2>&1
    nice -n 19 "${make[@]}" sim SEEDS="${SEEDS:-1000}" >"$COUNTS/sim" 2>&1
    nice -n 19 "${make[@]}" mutations SEEDS=5 >"$COUNTS/mutations" 2>&1
  } &
}

count_simulations() {
  wait
  counted 'simulated operators' cat "$COUNTS/operators"
  counted 'simulated clusters' cat "$COUNTS/sim"
  counted 'known mistakes' cat "$COUNTS/mutations"
}

case $(printf '%s\n' "$@" | sort -u | xargs) in
  test) E2E=short ;;
  test-long) E2E=long ;;
  'test test-long') E2E=all ;;
  *) echo 'usage: test.sh [test] [test-long]' >&2; exit 2 ;;
esac
# Packages for running containers, and for simulating small disks and failing syncs.
if is_root && ! { scripts/setup.sh && scripts/need.sh mkfs.ext4=e2fsprogs strace=strace openssl=openssl; }; then
  echo "0 passed, 1 failed"
  exit 1
fi
[ "$E2E" = long ] || short_suite
[ "$E2E" = short ] || { long_suite; start_simulations; }
if is_root; then
  suite 'end to end' 5 env E2E="$E2E" scripts/e2e.sh
else skip "end-to-end tests: they need root; run: sudo make $*"; fi
[ "$E2E" = short ] || count_simulations
cat "$COUNTS/all-skipped"
failures
sed 's/^/failed, then passed alone: /' "$COUNTS/unstable"
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
