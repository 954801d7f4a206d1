#INCLUDE common.sh

#INCLUDE renewdrbd.sh

if test "$1" -ge 2 && has_systemd; then renew_adapters; fi
