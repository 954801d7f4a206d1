# Functions of deb.sh, rpm.sh and dist.sh.

# The checkout may belong to another user.
git() { command git -c safe.directory='*' "$@"; }

# Equal sources give identical packages. The files of an archive have the time of its commit.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git --git-dir="$top/.git" log -1 --format=%ct 2>/dev/null || stat -c %Y "$top/go.mod")}
export SOURCE_DATE_EPOCH

# A make that called this script must not pass its variables, such as BUILD or GOARCH, to the builds in here.
unset MAKEFLAGS MFLAGS BUILD

# archive FOLDER FILE NAME packs FOLDER/NAME reproducibly. The suffix of FILE selects the compression.
archive() {
	tar --sort=name --owner=0 --group=0 --numeric-owner --mode=u+rw,go=rX --mtime="@$SOURCE_DATE_EPOCH" -C "$1" -caf "$2" "$3"
}

# set_version TREE VERSION makes every build of a copy of the sources report the version.
set_version() {
	echo "$2" >"$1/internal/base/release/VERSION"
	: >"$1/internal/base/release/COMMIT"
}

# copy_sources FROM TO copies the files that a commit of the work tree would have.
copy_sources() {
	if test -e "$1/.git"; then
		(cd "$1" && git ls-files -z --cached --others --exclude-standard --deduplicate | while IFS= read -r -d '' file; do
			if test -e "$file"; then printf '%s\0' "$file"; fi
		done | tar --null -T - -cf -) | tar -C "$2" -xf -
	else
		tar -C "$1" --exclude=./build --exclude=./vendor --exclude=./debian -cf - . | tar -C "$2" -xf -
	fi
}
