package shell

import "syscall"

// Shield is CAP_NET_BROADCAST, a capability that allows nothing of value. The kernel keeps a process without it from reading the
// variables and the memory of a process with it, even if both have the same user.
const Shield = 11

// NeedsShield reports whether unrelated programs share the user of a command.
func NeedsShield(user string) bool { return user == "nobody" }

// AmbientCapabilities returns those for a child that changes to the user. A container may forbid Shield.
func AmbientCapabilities(user string) []uintptr {
	isAllowed, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_CAPBSET_READ, Shield, 0)
	if isAllowed != 1 || !NeedsShield(user) {
		return nil
	}

	return []uintptr{Shield}
}
