# runs_here fails with a message if this version could not run a node that the release $1 runs.
runs_here() {
	case $1 in 0.1 | 0.2) ;; *) return 0 ;; esac
	obstacles=
	for unit in "$root"/etc/systemd/system/cssc-guard.service "$root"/run/systemd/system/cssc-guard.service; do
		test "$(readlink "$unit")" != /dev/null ||
			obstacles="$obstacles\n  cssc-guard.service is masked, and a node without it takes no role; run: systemctl unmask cssc-guard"
	done
	free=$(df -Pk "$root/var/lib/cssc" 2>/dev/null | { read -r _ && read -r _ _ _ kib _ && echo "$kib"; } || true)
	test "${free:-1024}" -ge 1024 || obstacles="$obstacles\n  /var/lib/cssc has $free KiB free, and the votes need 1024 KiB; make room there"
	test -n "$obstacles" || return 0
	printf 'cssc: the new version cannot run this node, and nothing was changed:%b\n' "$obstacles" >&2
	return 1
}

# write_compat writes the keys of the release $1 to the file $2.
write_compat() {
	compat_text "$1" >"$root/etc/cssc/.$2" && chmod 644 "$root/etc/cssc/.$2" && sync "$root/etc/cssc/.$2" &&
		mv "$root/etc/cssc/.$2" "$root/etc/cssc/$2"
}

# prepare_upgrade checks the node, and keeps the behavior of the version $1. It runs before the new files are unpacked, because
# systemd may restart the agent at any time after that.
prepare_upgrade() {
	release=$(release_of "$1")
	test -n "$release" || return 0
	test -e "$root/etc/cssc/cssc.toml" || test -n "$(ls -A "$root/var/lib/cssc" 2>/dev/null)" || return 0 # it was never used
	runs_here "$release" || return 1
	mkdir -p "$root/etc/cssc"
	# A file that the release has read stays as the operator has left it.
	write_compat 0.6 compat-0.6.toml || return 1
	test "$release" != 0.6 || return 0
	write_compat 0.5 compat-0.5.toml || return 1
	test "$release" != 0.5 || return 0
	write_compat 0.4 compat-0.4.toml || return 1
	test "$release" = 0.4 || write_compat "$release" compat.toml
}
