#!/bin/sh
# run-daemon.sh NODE SCRIPT ARGUMENT…: runs the daemon's program, whether systemd or a command starts it.
node=$1
shift
# A small young generation, few malloc arenas and one helper thread: otherwise the short-lived buffers of a pull stay resident
# (159 MB instead of 104). The heap of a busy manager would grow to three times what it needs; the flag against that makes Node
# compile its own modules again, once at the start.
# The dead buffers of a transfer would cause a full collection every 10 MB. So the young generation is collected early,
# and the old one has room for the buffers that die between two such collections. Earlier collections slow a busy leader.
# A transfer from or to a file also starts such collections itself (src/os/dead-buffers.ts).
export MALLOC_ARENA_MAX=2
exec "${0%/*}/known-flags.sh" "$node" --max-semi-space-size=2 --heap-growing-percent=50 \
  --minor-gc-task-trigger=42 --initial-old-space-size=48 --v8-pool-size=1 --expose-gc -- "$@"
