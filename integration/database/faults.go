package database

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/lab"
)

// CutReplication drops what a node sends to the other servers from and to the port of PostgreSQL. A boot ends the fault too.
func (d *Database) CutReplication(node *lab.Node) (restore func()) {
	script := func(verb string) (text string) {
		for _, peer := range d.Servers {
			for _, port := range []string{"sport", "dport"} {
				if peer != node {
					text += fmt.Sprintf("ip rule %s to %s ipproto tcp %s %d blackhole\n", verb, peer.Address, port, d.port)
				}
			}
		}

		return text
	}
	_, _, _ = node.Exec("sh", "-c", script("add")) // the node may be going down; tests wait for the effect

	return func() { _, _, _ = node.Exec("sh", "-c", script("del")) }
}

// Throttle limits what the server of one node sends to another node to 8 Mbit/s. A boot ends the fault too.
func (d *Database) Throttle(from, to *lab.Node) (restore func()) {
	d.t.Helper()

	return d.ThrottleTo(from, to, "8mbit")
}

// ThrottleTo is Throttle with another rate, as tc writes it.
func (d *Database) ThrottleTo(from, to *lab.Node, rate string) (restore func()) {
	d.t.Helper()
	from.Run(d.t, "sh", "-ec", fmt.Sprintf(`tc qdisc add dev host0 root handle 1: htb
tc class add dev host0 parent 1: classid 1:1 htb rate 1gbit
tc qdisc add dev host0 parent 1:1 tbf rate %s burst 32k latency 50ms
tc filter add dev host0 parent 1: protocol ip u32 match ip dst %s match ip sport %d 0xffff flowid 1:1`, rate, to.Address, d.port))

	return func() { from.Run(d.t, "tc", "qdisc", "del", "dev", "host0", "root") }
}

// Parts of the command lines of the processes in the units.
const (
	// Postmaster is the main process of the server. It has further settings if it has begun as a standby.
	Postmaster = "/bin/postgres\x00-D|/bin/postgres\x00-c"
	// AllOfServer are the postmaster and its children.
	AllOfServer = "config_file=/run|postgres: "
	// Supervisor is cssc-postgresql.
	Supervisor = "cssc-postgresql\x00serve"
)

// processes returns the processes of the node's units whose command line has one of the texts, which "|" separates.
func processes(node *lab.Node, texts string) []int {
	var found []int
	for _, unit := range []string{Unit, SpareUnit} {
		all, _ := node.UnitProcesses(unit) // only one of them runs
		for _, pid := range all {
			if hasText(pid, texts) && (texts != Postmaster || !isChildOfPostmaster(pid)) {
				found = append(found, pid)
			}
		}
	}

	return found
}

func hasText(pid int, texts string) bool {
	line := readProcess(pid, "cmdline")

	return slices.ContainsFunc(strings.Split(texts, "|"), func(text string) bool { return strings.Contains(line, text) })
}

// isChildOfPostmaster finds a new backend, which has the command line of the postmaster until it has read the client's first packet.
func isChildOfPostmaster(pid int) bool {
	var parent int
	_, rest, _ := strings.Cut(readProcess(pid, "status"), "\nPPid:")
	_, _ = fmt.Sscan(rest, &parent)

	return hasText(parent, Postmaster)
}

// readProcess returns a file of a process, or "" if that has ended.
func readProcess(pid int, file string) string {
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/" + file)

	return string(text)
}

// Signal sends a signal to the matching processes of the node's units, and returns their number.
func Signal(node *lab.Node, texts string, signal syscall.Signal) int {
	found := processes(node, texts)
	for _, pid := range found {
		_ = syscall.Kill(pid, signal) // it may have ended
	}

	return len(found)
}

// FailWrites makes each write to a file fail in the node's units, as on a full disk. A restart of the unit ends the fault too.
func FailWrites(node *lab.Node) (restore func()) {
	set := func(size uint64) {
		for range 2 { // the second pass finds the processes that began during the first
			for _, pid := range processes(node, "") {
				_ = unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: size, Max: unix.RLIM_INFINITY}, nil)
			}
		}
	}
	set(0)

	return func() { set(unix.RLIM_INFINITY) }
}

// EmptyData deletes the content of the node's data directory. A running server may create files meanwhile. The supervisor
// waits, or the deletion could go on in its new copy.
func (d *Database) EmptyData(node *lab.Node) {
	d.t.Helper()
	Signal(node, Supervisor, syscall.SIGSTOP)
	defer Signal(node, Supervisor, syscall.SIGCONT)
	node.Run(d.t, "sh", "-c", "rm -rf "+d.Data+"/*; test ! -e "+d.Data+"/PG_VERSION")
}
