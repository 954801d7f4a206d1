#INCLUDE common.sh

if test "$1" -eq 0 && has_systemd; then systemctl disable --now cssc-witness.service || true; fi
