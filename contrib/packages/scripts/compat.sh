# compat_keys prints the settings under [compat] that have an effect in 0.7 and none in this version. A later file overrides an earlier one.
compat_keys() {
	for file in "$root"/etc/cssc/compat-*.toml "$root"/etc/cssc/compat.toml "$root"/etc/cssc/cssc.toml "$root"/etc/cssc/conf.d/*.toml; do
		test -f "$file" || continue
		printf '\n[]\n'
		# These bytes are those of UTF-16, Windows line ends and byte order marks.
		LC_ALL=C tr -d '\000\r\357\273\277\376\377' <"$file"
	done | LC_ALL=C awk '
		{
			sub(/#.*/, "")
			gsub(/[ \t"\047]/, "")
		}
		/^\[/ { table = $0 }
		table == "[compat]" || table == "[]" && sub(/^compat(\.|=[{])/, "") {
			for (i = split($0, settings, /[,}]/); i > 0; i--)
				if (split(settings[i], parts, "=") == 2) value[parts[1]] = parts[2]
		}
		END {
			delete value["convert_numbers"]
			for (key in value)
				if (value[key] == "true" || key == "keep_stopped_units") print "  " key " = " value[key]
		}' | LC_ALL=C sort
}

# announce_ended_keys tells the operator which settings end with the upgrade from the version $1, which is empty if it is unknown.
announce_ended_keys() {
	case $1 in
	'' | 0.7[-.+~]*) ;;
	*) is_too_old "$1" || return 0 ;;
	esac
	keys=$(compat_keys)
	test -n "$keys" || return 0
	cat >&2 <<END
cssc: these settings under [compat] in /etc/cssc end on this node now:
$keys
The node then behaves like one of a new cluster. If a setting has hidden a fault, the master may move.
To keep the master in place, run "cssc pause" before you upgrade the other nodes, and "cssc resume" afterwards.
See /usr/share/doc/cssc/docs/upgrade.md (package cssc-doc).
END
}
