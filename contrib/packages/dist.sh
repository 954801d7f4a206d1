#!/bin/bash
# Builds a release into FOLDER: the source archive, the .deb and .rpm for each architecture, the bare cssc-witness, and SHA256SUMS.
#
# usage: dist.sh VERSION FOLDER GOARCH…
#
# The packages are built from the archive, which shows that it is complete.
set -eu -o pipefail
: "${3:?usage: dist.sh VERSION FOLDER GOARCH…}"
version=$1 folder=$2
shift 2
here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
. "$here/common.sh"

mkdir -p "$folder"
folder=$(cd "$folder" && pwd)
work=$folder/making result=$folder/making/result tree=$folder/making/cssc-$version
rm -rf "$work"
mkdir -p "$result" "$tree"
copy_sources "$top" "$tree"
set_version "$tree" "$version"
archive "$work" "$result/cssc-$version.tar.gz" "cssc-$version"
rm -r "$tree"
tar -C "$work" -xf "$result/cssc-$version.tar.gz"

# Packages for all architectures have the same name in each round, so one of each remains.
for goarch; do
	for kind in deb rpm; do
		echo "dist.sh: building .$kind for $goarch"
		GOARCH=$goarch "$tree/contrib/packages/$kind.sh" "$version" "$work/$kind" >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }
		mv -f "$work/$kind"/*."$kind" "$result"
	done
done
make -s -C "$tree" witness VERSION="$version" >/dev/null
mv "$tree"/build/witness/* "$result"
(cd "$result" && LC_ALL=C && sha256sum -- * >../SHA256SUMS)

rm -f "$folder"/*.deb "$folder"/*.rpm "$folder"/cssc-*.tar.gz "$folder"/cssc-witness-*-linux-*
mv "$result"/* "$work/SHA256SUMS" "$folder"
rm -rf "$work"
cat "$folder/SHA256SUMS"
