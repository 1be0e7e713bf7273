/**
 * Returns a script that waits while an official image runs its temporary server, which has no TCP. The image's
 * entrypoint is a script that runs until the final server replaces it. `ping` is a command that takes `-h`.
 */
export function awaitFinalServer(ping: string): string {
  return String.raw`is_setting_up() {
  for process in /proc/[0-9]*; do
    case $(tr '\0' ' ' 2>/dev/null <"$process/cmdline") in
      'bash /usr/local/bin/docker-entrypoint.sh '* | '/bin/bash /usr/local/bin/docker-entrypoint.sh '*) return 0 ;;
    esac
  done
  return 1
}
is_final() { ${ping} -h 127.0.0.1 || { ! is_setting_up && ${ping}; }; } >/dev/null 2>&1
in_setup=0 after_setup=0
until is_final || [ $in_setup = 600 ] || [ $after_setup = 15 ]; do
  if is_setting_up; then in_setup=$((in_setup + 1)); else after_setup=$((after_setup + 1)); fi
  sleep 1
done`;
}
