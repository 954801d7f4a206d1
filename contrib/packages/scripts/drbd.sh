# Without the program, the master would wait for it at each promotion, and freeze when it loses its peer.
refuse_with_disks() {
	for file in "${root:-}"/etc/cssc-drbd/*.toml; do
		if test -e "$file"; then
			name=${file##*/}
			echo "The cluster still uses a replicated disk. First run: cssc-drbd remove ${name%.toml}" >&2
			exit 1
		fi
	done
}
