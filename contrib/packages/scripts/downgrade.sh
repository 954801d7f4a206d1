# release_of prints the release of the version $1 of a package or a program, or nothing for this one and later ones. The builds of
# the first two releases are named after their commits.
release_of() {
	case $1 in
	0.1[-.+~]* | *e0a7443*) echo 0.1 ;;
	0.2[-.+~]* | 0.0~* | *c99776e*) echo 0.2 ;;
	0.3[-.+~]* | *31f96ba*) echo 0.3 ;;
	0.4[-.+~]* | *fc79fd5*) echo 0.4 ;;
	0.5[-.+~]* | *74ed70d*) echo 0.5 ;;
	0.6[-.+~]* | *9a996ca*) echo 0.6 ;;
	esac
}

# vote_format prints the format of vote.json at the next start of the agent, or 0 without the file.
vote_format() {
	format=$(sed -n '1s/^[^{]*{"format":\([0-9][0-9]*\).*/\1/p' "$root/var/lib/cssc/vote.json" 2>/dev/null || true)
	if test "${format:-0}" -eq 3 && test -e "$root/run/cssc/downgrade"; then format=2; fi
	echo "${format:-0}"
}

# reads_vote fails with a message if a version that reads formats up to $1 would not start on this node.
reads_vote() {
	format=$(vote_format)
	test "$format" -gt "$1" || return 0
	echo "cssc: the agent of the older version cannot read /var/lib/cssc/vote.json (format $format) and would restart in a loop." >&2
	if test "$1" -eq 1; then
		echo "An upgraded cluster cannot go back to version 0.1." >&2
	else
		echo "To go back, run this with the newer version installed, on the master first: cssc-agent downgrade" >&2
	fi
	echo "See \"Downgrade\" in /usr/share/doc/cssc/docs/upgrade.md (package cssc-doc)." >&2
	return 1
}
