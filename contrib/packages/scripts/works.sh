# works stops an installation whose programs do not run here, for instance because they are built for another
# processor, while the former programs still work.
works() {
	cssc-guard --version >/dev/null && cssc-agent --version >/dev/null && return
	echo "cssc-agent: the programs of this version do not run on this machine; nothing was restarted." >&2
	exit 1
}
