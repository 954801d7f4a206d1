package lab

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
)

// PowerCut ends every process of the node at the same time, and waits for their end. The node sends nothing more, so its
// peers see no FIN or RST.
func (n *Node) PowerCut(t TB) {
	t.Helper()
	n.lab.CutPower(t, n)
}

// CutPower is PowerCut for several nodes at the same time.
func (l *Lab) CutPower(t TB, nodes ...*Node) {
	t.Helper()
	// The kernel closes the sockets of a killed process, so the links go down first. The freeze hides that from the node.
	freeze := func(n *Node) error { return setFreezer(n.group, "1") }
	for _, step := range []func(*Node) error{freeze, l.unplug, (*Node).killFrozen} {
		for _, node := range nodes {
			if err := step(node); err != nil {
				t.Fatalf("cut the power of node %s: %v", node.Name, err)
			}
		}
	}
	for _, node := range nodes {
		if exit := node.WaitExit(t); exit != Killed {
			t.Fatalf("cut the power of node %s: it %v first", node.Name, exit)
		}
	}
}

// unplug takes the node's ports down. Starting a program for this would add to the times that tests measure.
func (l *Lab) unplug(node *Node) error {
	namespace, err := netns.GetFromName(l.name)
	if err != nil {
		return err
	}
	defer func() { _ = namespace.Close() }()
	handle, err := netlink.NewHandleAt(namespace, syscall.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer handle.Close()
	ports := []string{node.link()}
	if node.ClientAddress != "" {
		ports = append(ports, node.clientLink())
	}
	if node.SecondAddress != "" {
		ports = append(ports, node.port(Second))
	}
	for _, name := range ports {
		port, err := handle.LinkByName(name)
		if err == nil {
			err = handle.LinkSetDown(port)
		}
		if err != nil {
			return fmt.Errorf("take port %s down: %w", name, err)
		}
	}

	return nil
}

// killFrozen kills the processes of a frozen node, and resumes systemd-nspawn, which cleans up.
func (n *Node) killFrozen() error {
	run := n.current()
	if run.ended() {
		return errors.New("it is off")
	}
	err := syscall.Kill(run.pid, syscall.SIGKILL)
	// cgroup.kill would also kill the processes of the next boot in a group of the same name.
	for _, process := range groupProcesses(n.group, run.process.Process.Pid) {
		_ = syscall.Kill(process, syscall.SIGKILL) // most have already ended
	}
	n.disk.powerOff()
	n.HealVolume()

	return errors.Join(err, setFreezer(n.group, "0"))
}
