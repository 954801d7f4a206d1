#!/bin/sh
# Prints the version of these sources. internal/base/release describes its forms, and derives the same without make.
set -eu
cd "$(dirname "$0")/../.."
version=$(cat internal/base/release/VERSION)
commit=$(cat internal/base/release/COMMIT)
dirty=

# The checkout may belong to another user, whose index must stay writable.
git() { command git -c safe.directory='*' --no-optional-locks "$@"; }
if test -e .git && head=$(git log -1 --no-show-signature --format='%ct %H %(describe:tags=true,match=v[0-9]*)' 2>/dev/null); then
	commit=$head
	test -z "$(git status --porcelain)" || dirty=.dirty
fi
read -r time hash described <<END
$commit
END
case $time in [0-9]*) ;; *) echo "$version"; exit ;; esac

number=${version%%[~+]*}
suffix=$(date -u -d "@$time" +%Y%m%d.%H%M%S).g$(printf %.7s "$hash")
case $described in
"v$number") echo "$number$dirty" ;;
"v$number"-*) echo "$number+$suffix$dirty" ;;
*) echo "$number~$suffix$dirty" ;;
esac
