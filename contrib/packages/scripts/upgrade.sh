# is_too_old succeeds if the version $1 of a package or a program is before 0.7. Programs of 0.1 and 0.2 may have no number.
is_too_old() {
	case $1 in
	0.[0-6][-.+~]* | e0a7443* | c99776e* | devel) return 0 ;;
	*) return 1 ;;
	esac
}

# refuse_old_agent ends the script while an agent before 0.7 runs, because this version cannot take over from it. It asks the running
# program, which may differ from the installed one.
refuse_old_agent() {
	has_systemd || return 0
	pid=$(systemctl show --value --property=MainPID cssc-agent.service) || return 0
	running=$("/proc/$pid/exe" --version 2>/dev/null | cut -d ' ' -f 2)
	is_too_old "$running" || return 0
	cat >&2 <<END
cssc: this package is not installed, because the agent of version $running runs here.
Upgrade this node to 0.7 first. When all nodes run 0.7, install this version.
END
	exit 1
}
