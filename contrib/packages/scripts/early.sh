# stop_early_unit ends a unit that 0.7 keeps active, and that this version lacks. A unit that requires it keeps running.
stop_early_unit() { systemctl --quiet --job-mode=ignore-dependencies stop cssc-address-early.service 2>/dev/null || true; }
