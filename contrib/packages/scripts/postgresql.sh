# Stops the server for good. The data stay, and so does the in-sync set.
stop_postgresql() {
	if has_systemd; then systemctl stop cssc-postgresql.service cssc-postgresql-spare.service || true; fi
	systemctl --quiet ${root:+--root="$root"} disable cssc-postgresql.service cssc-postgresql-spare.service 2>/dev/null || true
}
