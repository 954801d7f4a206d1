# renew_adapters makes systemd start the new program. A stop of the unit would take a standby's disk down; after SIGKILL the kernel
# keeps replicating.
renew_adapters() {
	cssc-drbd --version >/dev/null || exit 1
	systemctl daemon-reload || true
	systemctl --quiet kill --signal=KILL 'cssc-drbd@*.service' || true
}
