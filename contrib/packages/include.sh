#!/bin/sh
# Prints a script with the parts that it names, so that .deb and .rpm do the same: a line
# "#INCLUDE common.sh" is replaced by scripts/common.sh beside this file. A part may name further ones.
#
# usage: include.sh SCRIPT
set -eu
while IFS= read -r line; do
	case $line in
	'#INCLUDE '*) "$0" "$(dirname "$0")/scripts/${line#* }" ;;
	*) printf '%s\n' "$line" ;;
	esac
done <"${1:?usage: include.sh SCRIPT}"
