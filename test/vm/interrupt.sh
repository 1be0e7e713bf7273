#!/bin/sh
# interrupt.sh PROGRAM [PATTERN]: the next call of a program with matching arguments kills all processes of its ssh
# session instead, and leaves /run/interrupted-NAME. Later calls run the program.
set -eu
program=$1
cat >"$program.next" <<SCRIPT
#!/bin/bash
run() { exec -a "$program" "$program.real" "\$@"; }
[[ \$* == ${2:-*} && ! -e /run/interrupted-${program##*/} ]] || run "\$@"
pid=\$PPID session=()
until [ \$pid -gt 1 ] || run "\$@"; [[ \$(</proc/\$pid/comm) == sshd* ]]; do
  session+=(\$pid)
  read -r _ _ _ pid _ </proc/\$pid/stat
done
: >/run/interrupted-${program##*/}
kill -9 "\${session[@]}"
exit 1
SCRIPT
chmod +x "$program.next"
cp -p "$program" "$program.real"
mv "$program.next" "$program"
