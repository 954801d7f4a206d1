# works stops an installation whose programs do not run here, for instance because they are built for another
# processor, while the former programs still work.
works() {
	cssc-guard --version >/dev/null && cssc-agent --version >/dev/null && return
	echo "cssc-agent: the programs of this version do not run on this machine; nothing was restarted." >&2
	exit 1
}

# stop_obsolete stops a service of version 0.2 whose unit file is gone. It holds no address.
stop_obsolete() { systemctl --quiet stop cssc-address-early.service 2>/dev/null || true; }
