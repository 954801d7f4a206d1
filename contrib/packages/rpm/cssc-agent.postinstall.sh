#INCLUDE common.sh

#INCLUDE works.sh

#INCLUDE early.sh

if has_systemd; then
	works
	stop_early_unit
	systemctl daemon-reload || true
	tell_logind
	# An upgrade restarts the guard first, so that one of the two always knows the lease.
	if test "$1" -ge 2; then
		systemctl try-restart cssc-address.service || true
		systemctl try-restart cssc-guard.service 'cssc-guard@*.service' || true
		systemctl try-restart cssc-agent.service || true
	fi
fi
journalctl --update-catalog >/dev/null 2>&1 || true
