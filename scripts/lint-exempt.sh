#!/bin/bash
# Prints the files that the linter skips: those of the release a7724b7e that still exist, under their present names.
# `make lint-exempt` writes them to scripts/lint-exempt.txt. Needs the history since that commit;
# a move counts once it is staged.
set -euo pipefail
cd "$(dirname "$0")/.."
release=a7724b7e94d7815c4ac7f760e4c455f80a579f8c
if ! git merge-base --is-ancestor "$release" HEAD 2>/dev/null; then
  echo "this clone lacks the history since ${release:0:8}; run: git fetch --unshallow" >&2
  exit 2
fi
changes=(--name-status --find-renames -l0 --diff-filter=DR)

echo '# The linter skips these files, which predate its rules. Add none; after a move or a removal, run `make lint-exempt`.'
{
  git ls-tree -r --name-only "$release" | sed 's/^/A\t/'
  # Commit by commit, so that a file that was moved and edited later is still recognised.
  git log --reverse --first-parent --format= "${changes[@]}" "$release..HEAD"
  git diff "${changes[@]}" HEAD
} | awk -F '\t' '
  $1 == "A" { exempt[$2] }
  $1 ~ /^R/ && $2 in exempt { exempt[$3] }
  $1 ~ /^[DR]/ { delete exempt[$2] }
  END { for (path in exempt) if (path ~ /\.[cm]?[jt]sx?$/) print "/" path }
' | LC_ALL=C sort
