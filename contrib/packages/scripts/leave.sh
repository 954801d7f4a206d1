# leave_cluster stops the services that cssc coordinates on this node before the programs are removed: the
# node hands over its role, services stop in reverse order, and the node leaves the cluster. If that fails,
# nothing is removed, because without agent and guard a master's services would outlast its lease.
leave_cluster() {
	if systemctl --quiet is-active cssc-agent.service; then
		case $(property_of org.cssc.Agent1 State) in
		*'"down"'*) ;;
		*) shut_down || stays "cssc shutdown --noboot did not end well" ;;
		esac
		await_stop "services of a group's master still run" 'cssc-master*@*.target'
	elif systemctl --quiet is-active cssc-guard.service 'cssc-guard@*.service'; then
		# The agent does not run, so the master's services end with its lease.
		await_stop "services of the master run, and no agent does: systemctl start cssc-agent" 'cssc-master*.target'
	fi
	systemctl --quiet stop cssc-agent.service cssc-guard.service 'cssc-guard@*.service' || stays "cssc-agent.service does not stop"
	stop_vice || stays "the services of the vice do not stop"
	# Without an agent, the files that scripts read still name the role.
	rm -f /run/cssc/role/* /run/cssc/groups/*/role/*
	grep -lsE '^CSSC_ROLE="(master|vice)"' /run/cssc/role.env /run/cssc/groups/*/role.env | xargs -r rm -f
	# After a new installation, this file would say that a script has stopped keepalived.
	if systemctl --quiet is-active cssc-keepalived.service; then rm -f /run/cssc-stand-in; fi
	# The last two would keep the real keepalived from starting.
	systemctl --quiet stop cssc-address.service cssc-keepalived.service cssc-ipvs.service || true
}

# property_of prints properties of the group with the bus name $1, one in each line.
property_of() {
	bus_name=$1
	shift
	busctl get-property "$bus_name" /org/cssc/Agent1 org.cssc.Agent1.Manager "$@" 2>/dev/null
}

# is_only_node counts nodes and not voters, because the master of a pair may have the only vote.
is_only_node() {
	test "$(busctl call "$1" /org/cssc/Agent1 org.cssc.Agent1.Manager ListNodes t 0 | cut -d' ' -f2)" = 1
}

# In a pause, a shutdown hands nothing over. Each group has its own master and its own pause.
refuse_paused_master() {
	bus_names=$(busctl --timeout=5 --acquired --full --no-legend list) || stays "D-Bus does not say which groups run here"
	for name in $(echo "$bus_names" | grep -o '^org\.cssc\.Agent1[^ ]*'); do
		case "$(property_of "$name" Role PausedUntilUSec | tr '\n' ' ')" in
		's "master" t '[1-9]*)
			if is_only_node "$name"; then continue; fi
			stays "this node is master in a pause, so no node would take over; run \"cssc resume\", or end the service with \"cssc shutdown --noboot\""
			;;
		'') stays "the agent does not say whether this node is master" ;;
		esac
	done
}

# stop_vice stops what is left of that role if no agent ran. No lease ends these services, and the next vice starts them too.
# systemctl quotes a name that has a backslash.
stop_vice() {
	for target in $(systemctl list-units --state=active --full --plain --no-legend 'cssc-vice*.target' | cut -d' ' -f1); do
		echo "$target"
		systemctl show --value --property Wants,Requires,BindsTo,Upholds "$target" | tr -d '"' | sed 's/\\\\/\\/g' | grep -o '[^ ]*' || true
	done | xargs -r -d '\n' systemctl --quiet stop --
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
	until refuse_paused_master && { errors=$(timeout 600 cssc shutdown --noboot --yes --reason "the package cssc-agent is removed" 2>&1 >&4); } 4>&1; do
		case $errors in
		*"has continued after a failure"*) break ;; # the node has left all the same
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
