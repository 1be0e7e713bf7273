#!/bin/bash
# with-arm64.sh COMMAND…: runs the command so that it can start programs for arm64. Needs root and qemu-user-static.
set -euo pipefail
! arch-test arm64 >/dev/null || exec "$@"
# The kernel forgets the emulator when this mount ends.
exec unshare --mount bash -ec '
  mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
  cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
  exec "$@"' - "$@"
