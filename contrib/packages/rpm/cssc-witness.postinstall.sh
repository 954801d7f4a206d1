#INCLUDE common.sh

if has_systemd; then
	systemctl daemon-reload || true
	if test "$1" -ge 2; then systemctl try-restart cssc-witness.service || true; fi
fi
