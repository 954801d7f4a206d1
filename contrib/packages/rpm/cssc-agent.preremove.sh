#INCLUDE common.sh

#INCLUDE leave.sh

#INCLUDE downgrade.sh

#INCLUDE postgresql.sh

#INCLUDE drbd.sh

# Versions 0.1 and 0.2 do not check the vote before their installation, and rpm runs this script only after it.
if test "$1" -ge 1 && ! cssc-agent --help 2>&1 | grep -q downgrade; then
	reads_vote 2 || echo "Install the newer version again now." >&2
fi

# An upgrade stops nothing.
if test "$1" -eq 0; then
	# Unlike apt, rpm continues with the other packages after an adapter has refused its removal.
	if test -e /usr/sbin/cssc-postgresql; then refuse_with_database; fi
	if test -e /usr/sbin/cssc-drbd; then refuse_with_disks; fi
	if has_systemd; then leave_cluster; fi
	systemctl --quiet --no-reload disable cssc-agent.service 2>/dev/null || true
fi
