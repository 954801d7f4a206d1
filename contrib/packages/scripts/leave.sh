# leave_cluster stops the services that cssc coordinates on this node before the programs are removed: the
# node hands over its role, services stop in reverse order, and the node leaves the cluster. If that fails,
# nothing is removed, because without agent and guard a master's services would outlast its lease.
leave_cluster() {
	if systemctl --quiet is-active cssc-agent.service; then
		case $(busctl --timeout=5 get-property org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager State 2>/dev/null) in
		*'"down"'*) ;;
		*) shut_down || stays "cssc shutdown --noboot did not end well" ;;
		esac
		await_stop "services of a group's master still run" 'cssc-master*@*.target'
	elif systemctl --quiet is-active cssc-guard.service 'cssc-guard@*.service'; then
		# The agent does not run, so the master's services end with its lease.
		await_stop "services of the master run, and no agent does: systemctl start cssc-agent" 'cssc-master*.target'
	fi
	systemctl --quiet stop cssc-agent.service cssc-guard.service 'cssc-guard@*.service' || stays "cssc-agent.service does not stop"
	systemctl --quiet stop cssc-address.service || true
}

# await_stop fails with the reason $1 if a unit that matches $2 is still active after a minute.
await_stop() {
	tries=60
	while systemctl --quiet is-active "$2"; do
		tries=$((tries - 1))
		test "$tries" -gt 0 || stays "$1"
		sleep 1
	done
}

# shut_down waits for its turn: the cluster runs one operation at a time, and other nodes may be removing the package too.
shut_down() {
	end=$(($(date +%s) + 600))
	until { errors=$(timeout 600 cssc shutdown --noboot --yes --reason "the package cssc-agent is removed" 2>&1 >&4); } 4>&1; do
		case $errors in
		*"operation in progress"*) test "$(date +%s)" -ge "$end" || { sleep 1 && continue; } ;;
		esac
		echo "$errors" >&2
		return 1
	done
	test -z "$errors" || echo "$errors" >&2
}

stays() {
	echo "cssc-agent is not removed: $1." >&2
	echo "Look at \"cssc status\" and \"cssc explain\", then remove the package again." >&2
	exit 1
}
