#!/bin/bash
# Builds the same packages as .rpm, by nfpm, into FOLDER.
#
# usage: [GOARCH=…] rpm.sh VERSION FOLDER
#
# What is in a package is said once, for both kinds: names, summaries and descriptions in
# debian/control, files in debian/PACKAGE.install. Here are only the folders that those
# distributions call otherwise, and in rpm/PACKAGE.yaml dependencies and scripts.
set -eu -o pipefail
version=${1:?usage: rpm.sh VERSION FOLDER}
folder=${2:?usage: rpm.sh VERSION FOLDER}
here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
. "$here/common.sh"

mkdir -p "$folder"
folder=$(cd "$folder" && pwd)
work=$folder/making tree=$folder/making/tree
rm -rf "$work" "$folder"/*.rpm
mkdir -p "$tree"

# The Python version of the distribution. The packages install with no other.
python=${RPM_PYTHON:-3.12}

# The architecture as nfpm calls it, the folder of libraries, and the mark of their names in dependencies.
machine=$(go env GOARCH) lib=lib64 bits='(64bit)'
case $machine in arm) machine=arm7 lib=lib bits= ;; esac

# Translates Debian's folder names on standard input.
translate() {
	sed -e 's|usr/share/zsh/vendor-completions|usr/share/zsh/site-functions|' -e "s|usr/lib/\*/|usr/$lib/|" \
		-e "s|usr/lib/python3/dist-packages|usr/lib/python$python/site-packages|"
}

where=(BUILD="$work/build" VERSION="$version" PREFIX=/usr LIBDIR="/usr/$lib" LDFLAGS="${LDFLAGS:-} -s" ZSHDIR=/usr/share/zsh/site-functions
	PYTHONDIR="/usr/lib/python$python/site-packages")
make -s -C "$top" build docs libcssc "${where[@]}"
make -s -C "$top" install install-python "${where[@]}" DESTDIR="$tree"
find "$tree/usr/share/man" -type f -exec gzip -9n {} +

# field PACKAGE NAME prints a field of the package's paragraph in debian/control.
field() {
	awk -v package="$1" -v name="$2" '
		/^Package: / { inside = $2 == package }
		inside && index($0, name ": ") == 1 { print substr($0, length(name) + 3) }' "$here/debian/control"
}

# Prints the long description as a YAML block.
description() {
	awk -v package="$1" '
		/^Package: / { inside = $2 == package; long = 0 }
		inside && long && /^ / { line = substr($0, 2); print "  " (line == "." ? "" : line) }
		inside && /^Description: / { long = 1 }' "$here/debian/control"
}

# Prints the files of a package for nfpm.
contents() {
	printf 'contents:\n'
	while read -r pattern; do
		(cd "$tree" && compgen -G "$pattern") || { echo "rpm.sh: debian/$1.install: nothing is called $pattern" >&2; return 1; }
	done < <(translate <"$here/debian/$1.install") | while read -r path; do
		(cd "$tree" && find "$path" ! -type d -printf '%p %m file\n' -o -type d -path '*cssc*' -printf '%p %m dir\n')
	done | sort -u | while read -r path mode type; do
		case $1/${path##*/} in cssc-agent/cssc-postgresql* | cssc-agent/cssc-drbd* | cssc-agent/cssc-witness*) continue ;; esac # the agent's file names whole directories
		case $type in
		dir) printf '  - {dst: "/%s", type: dir, file_info: {mode: 0%s}}\n' "$path" "$mode" ;;
		*)
			case $path in usr/share/doc/*) type=doc ;; esac
			printf '  - {src: "%s/%s", dst: "/%s", type: %s, file_info: {mode: 0%s, mtime: "%s"}}\n' \
				"$tree" "$path" "$path" "${type/#file/\"\"}" "$mode" "$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)"
			;;
		esac
	done
	printf '  - {dst: "/usr/share/licenses/%s", type: dir, file_info: {mode: 0755}}\n' "$2"
	local file
	for file in "$top/LICENSE" $(case $1 in cssc | cssc-agent | cssc-postgresql | cssc-drbd | cssc-witness) echo "$work/build/THIRD-PARTY-NOTICES" ;; esac); do
		printf '  - {src: "%s", dst: "/usr/share/licenses/%s/%s", type: license}\n' "$file" "$2" "${file##*/}"
	done
}

# Expands the scripts like those of the Debian packages.
scripts() {
	printf 'scripts:\n'
	find "$here/rpm" -name "$1.*.sh" -printf '%f\n' | sort | while read -r script; do
		"$here/include.sh" "$here/rpm/$script" >"$work/$script"
		kind=${script#"$1".}
		printf '  %s: "%s"\n' "${kind%.sh}" "$work/$script"
	done
}

# Prints what rpmbuild would derive from the library, with each version of its symbols.
libraries() {
	printf 'depends: ["libsystemd.so.0%s"]\nprovides:\n  - "libcssc.so.0%s"\n' "${bits:+()$bits}" "${bits:+()$bits}"
	sed -n "s/^\(CSSC_[0-9]*\) {/  - \"libcssc.so.0(\1)$bits\"/p" "$top/contrib/libcssc/libcssc.map"
}

pack() {
	local name arch
	name=$(sed -n 's/^name: //p' "$here/rpm/$1.yaml")
	name=${name:-$1}
	arch=$(field "$1" Architecture)
	{
		sed -e '/^name: /d' -e "s/@VERSION@/$version-1/; s/@PYTHON@/$python/" "$here/rpm/$1.yaml"
		if test "$1" = libcssc0; then libraries; fi
		printf 'name: %s\narch: %s\nplatform: linux\nversion: "%s"\nversion_schema: none\nrelease: "1"\nlicense: Apache-2.0\n' \
			"$name" "$(if test "$arch" = all; then echo all; else echo "$machine"; fi)" "$version"
		sed -n 's/^Maintainer: \(.*\)/maintainer: "\1"/p; s/^Homepage: /homepage: /p' "$here/debian/control"
		printf 'mtime: "%s"\ndescription: |\n' "$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)"
		description "$1"
		printf 'rpm:\n  summary: "%s"\n  compression: zstd\n  buildhost: cssc\n' "$(field "$1" Description)"
		scripts "$1"
		contents "$1" "$name"
	} >"$work/$1.yaml"
	(cd "$top" && GOARCH=$(go env GOHOSTARCH) go tool -modfile=contrib/packages/go.mod nfpm package --config "$work/$1.yaml" --packager rpm --target "$folder/")
}

while read -r package; do pack "$package"; done < <(sed -n 's/^Package: //p' "$here/debian/control")
rm -rf "$work"
