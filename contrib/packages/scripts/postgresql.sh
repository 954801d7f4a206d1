# A removal must not stop a database as a side effect, such as when apt resolves a conflict of versions.
refuse_with_database() {
	for unit in cssc-postgresql.service cssc-postgresql-spare.service; do
		for link in "$root"/etc/systemd/system/*.wants/"$unit"; do
			if test -L "$link"; then keep_database; fi
		done
		if has_systemd && test "$(systemctl show --value --property=MainPID "$unit")" != 0; then keep_database; fi
	done
}

keep_database() {
	cat >&2 <<'END'
cssc-postgresql is not removed: this node runs a database of the cluster.
To change the version, install the files of all installed cssc packages in one command.
To stop this server for good, move the master away (cssc switchover), and then run:
  systemctl disable --now cssc-postgresql cssc-postgresql-spare
END
	exit 1
}
