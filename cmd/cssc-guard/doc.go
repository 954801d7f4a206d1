// Command cssc-guard enforces the end of the master's lease if the agent does not. The agent writes
// the lease to shared memory (package agent/lease). Just before the lease ends without a renewal, the
// guard kills every process of the members of the master's targets and asks systemd to stop the
// members. If a member survives, self_fence = "reboot" makes the guard reboot the node.
// docs/internals/systemd.md has the reasons and the measurements.
//
//	cssc-guard [--record FILE] [--groups DIRECTORY]   run until SIGTERM
//
// guard.go watches the lease on one goroutine that never waits for another program. orderly.go stops the members
// of an agent that has exited, termination.go is the forced termination, and survivors.go decides whether it has failed.
// primaries.go adds the services that callbacks may have made primary.
// systemdclient.go talks to PID 1 on separate goroutines, because PID 1
// may be slow. host.go implements the interface host, the access to kernel and journal.
//
// Exit status: 0 after a normal stop, 1 after a failed start, 2 for a wrong command line.
package main
