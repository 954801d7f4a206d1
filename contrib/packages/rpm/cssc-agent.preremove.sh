#INCLUDE common.sh

#INCLUDE leave.sh

#INCLUDE postgresql.sh

#INCLUDE drbd.sh

# An upgrade stops nothing.
if test "$1" -eq 0; then
	# Unlike apt, rpm continues with the other packages after an adapter has refused its removal.
	if test -e /usr/sbin/cssc-postgresql; then refuse_with_database; fi
	if test -e /usr/sbin/cssc-drbd; then refuse_with_disks; fi
	if has_systemd; then leave_cluster; fi
	systemctl --quiet --no-reload disable cssc-agent.service 2>/dev/null || true
fi
