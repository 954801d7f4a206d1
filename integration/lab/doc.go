// Package lab runs nodes with a real systemd on one machine, for tests and for the developer command
// integration/cmd/lab.
//
// # Model
//
// A suite is a Debian release whose root file system debootstrap creates once in
// ${CSSC_LAB_CACHE:-/var/cache/cssc-lab}: bookworm has systemd 252, trixie 257. A lab is a folder on a tmpfs,
// a network namespace with a bridge and no uplink, and a folder of control groups. It has a unique name and
// an owner process. A node is a systemd-nspawn container of a lab: an overlay over its suite's root file
// system, with its own machine-id, host name, address (192.0.2.1 and up) and systemd as PID 1.
//
//	created ──Boot──▶ running ──reboot, poweroff, halt, PowerCut──▶ exited ──Boot──▶ running
//
// A cluster is a lab whose nodes run cssc with one configuration and one key. All nodes of a lab have the
// folder [Lab.Shared] as /lab. Frames between any two nodes can be dropped, all or a percentage. Other faults
// are a silent power cut, a lost carrier on the client network, a slow, full or frozen state disk, a hung service,
// and a configuration file that is edited behind the agent's back.
//
// The overlay's upper layer exists as long as the lab. So a node's disk is kept after a reboot and a power
// cut; /run and /tmp are not.
//
// # Guarantees
//
// Every wait is bounded, and its error names the condition. Close ends every process of the lab and removes
// its mounts, its namespace and its control groups. New first does so for labs without an owner process. The
// cached root file systems are never changed, and get their final name when they are complete. No packet
// leaves the lab's namespace.
//
// # What is not guaranteed
//
// A node shares the kernel and the clock with the machine. It has no kernel panic, no separate clock and no
// hardware watchdog. PowerCut kills processes, and loses no write that has reached the page cache.
//
// # Concurrency
//
// Tests may use a Lab and its nodes concurrently, but only one goroutine at a time boots or configures a
// node.
//
// # Errors
//
// Functions with a TB end the test with a message that names the node, the operation and the output. The
// others return errors.
//
// # Testing
//
// lab_test.go (build tag integration) boots, reboots, cuts and cleans both suites. faults_test.go checks
// that each fault acts.
package lab
