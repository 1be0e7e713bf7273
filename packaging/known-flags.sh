#!/bin/sh
# known-flags.sh NODE FLAG… -- ARGUMENT…: runs Node.js with those of the flags that it knows. They only tune memory and
# threads, and a later version may have dropped one.
node=$1 flags=
shift
while [ "$1" != -- ]; do flags="$flags $1" && shift; done
if ! "$node" $flags --version >/dev/null 2>&1; then
  flags=$(for flag in $flags; do ! "$node" "$flag" --version >/dev/null 2>&1 || echo "$flag"; done)
fi
exec "$node" $flags "$@"
