package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// clusterSize is the smallest number of nodes that tolerates the loss of one.
	clusterSize = 3
	// rebootTimeout bounds the reboot of all nodes.
	rebootTimeout = 3 * time.Minute
)

// clusterStory runs a service pair through every operation and fault of a cluster, with a client on each node
// that writes all the time.
func (d *demo) clusterStory() {
	d.chapter("Three nodes, systemd 252 and 257 mixed, with one configuration and a service pair")
	c := d.cluster()

	d.chapter("Power on, all three at the same time")
	d.begin()
	c.Boot(d.t)
	master, _ := d.roles(c.Members())
	d.node = master
	d.run(0, "cssc", "status")
	d.printf("Every level of init is complete on every node; the pair has its roles:")
	d.run(0, "cssc", "registrations")
	d.written(c)

	d.switchover(c)
	d.powerCut(c)
	d.cutOff(c)
	d.lock(c)
	d.rollingReboot(c)
	d.shutdown(c)
}

// switchover shows a planned change of master.
func (d *demo) switchover(c *lab.Cluster) {
	master, vice := d.roles(c.Members())
	d.chapter("Switchover: %s hands the mastership over to %s", master.Name, vice.Name)
	d.node = master
	d.run(0, "cssc", "switchover", "--dry-run")
	d.begin()
	d.run(0, "cssc", "switchover", "--yes", "--reason", "the demo says so")
	d.changed(c, master, vice)
	d.run(0, "journalctl", "--no-pager", "--output=cat", "--lines=3", "--unit=tally.service")
}

// powerCut shows the loss of the master, and its return.
func (d *demo) powerCut(c *lab.Cluster) {
	master, vice := d.roles(c.Members())
	d.chapter("Failover: the power of %s, the master, is cut", master.Name)
	d.begin()
	master.PowerCut(d.t)
	d.node = vice
	if next, _ := d.roles(others(c.Members(), master)); next != vice {
		d.t.Fatalf("%s is master, want the vice %s", next.Name, vice.Name)
	}
	d.run(0, "cssc", "nodes")
	d.printf("%s was the vice. It took over after the lease of %s had ended by every clock, and had all", vice.Name, master.Name)
	d.printf("acknowledged entries. (The last state of %s is listed for three leases.)", master.Name)
	d.written(c, others(c.Members(), master)...)

	d.chapter("%s comes back", master.Name)
	d.begin()
	c.Boot(d.t, master)
	again, _ := d.roles(c.Members())
	if again != vice {
		d.t.Fatalf("%s is master, want still %s", again.Name, vice.Name)
	}
	d.run(0, "cssc", "nodes")
	d.printf("%s stays master, so the return causes no second interruption.", vice.Name)
	d.written(c)
}

// cutOff isolates the master, which must end its services in time.
func (d *demo) cutOff(c *lab.Cluster) {
	master, vice := d.roles(c.Members())
	d.chapter("The master %s is isolated from the network", master.Name)
	d.begin()
	c.Isolate(d.t, master)
	d.roles(others(c.Members(), master))
	d.node = vice
	d.run(0, "cssc", "status")
	d.printf("The primary on %s acknowledged nothing that %s did not have, also to the client on its own node:", master.Name, vice.Name)
	d.written(c, others(c.Members(), master)...)
	c.Heal(d.t)
	d.printf("The network is back. %s copies from the primary again:", master.Name)
	d.begin()
	d.roles(c.Members())
	d.run(0, "cssc", "nodes")
	d.written(c)
}

// lock locks the master and unlocks it.
func (d *demo) lock(c *lab.Cluster) {
	master, vice := d.roles(c.Members())
	d.chapter("Lock: %s, the master, must hold no role for a while", master.Name)
	d.node = vice
	d.begin()
	d.run(0, "cssc", "lock", master.Name, "--yes", "--reason", "new memory")
	d.waitStatus(vice, master, "role=offline")
	d.changed(c, master, vice)
	d.begin()
	d.run(0, "cssc", "unlock", master.Name)
	d.roles(c.Members())
	d.run(0, "cssc", "nodes")
	d.written(c)
}

// rollingReboot reboots every node, one after the other, the master last.
func (d *demo) rollingReboot(c *lab.Cluster) {
	master, vice := d.roles(c.Members())
	d.chapter("Every node reboots, one after the other, by one command")
	d.node = master
	d.run(0, "cssc", "reboot", "--rolling", "--dry-run")
	d.begin()
	done := d.powerSupply(c)
	d.run(0, "cssc", "reboot", "--rolling", "--yes", "--reason", "new kernel")
	d.node = vice
	d.printf("%s is the last to reboot. After that, on %s:", master.Name, vice.Name)
	d.roles(c.Members())
	lab.Eventually(d.t, rebootTimeout, "the end of the rolling reboot", func() error {
		if text, code, err := master.Exec("sh", "-c", "cssc operations | grep rolling-reboot | grep -v running"); err != nil || code != 0 {
			return errors.Join(err, errors.New("it still runs: "+text))
		}

		return nil
	})
	done()
	d.run(0, "cssc", "nodes")
	d.written(c)
}

// powerSupply boots every node that has ended, as the hardware does at a reboot, until done is called.
func (d *demo) powerSupply(c *lab.Cluster) (done func()) {
	ctx, cancel := context.WithCancel(d.ctx())
	failure := make(chan error, 1)
	go func() {
		var failed error
		_ = lab.Await(ctx, rebootTimeout, func() error {
			for _, node := range c.Members() {
				if failed == nil && !node.Running() {
					failed = node.Start(ctx)
				}
			}

			return errors.New("still needed")
		})
		failure <- failed
	}()

	return func() {
		cancel()
		if err := <-failure; err != nil {
			d.t.Fatalf("boot a node again: %v", err)
		}
	}
}

// shutdown shuts all nodes down, the master last, and boots them again.
func (d *demo) shutdown(c *lab.Cluster) {
	d.chapter("The whole cluster is shut down, by one command: the master last")
	d.node, _ = d.roles(c.Members())
	d.run(0, "cssc", "shutdown", "--all", "--poweroff", "--yes", "--reason", "closing time")
	for _, node := range c.Members() {
		if exit := node.WaitExit(d.t); exit != lab.PoweredOff {
			d.t.Fatalf("%s has %v, want %v", node.Name, exit, lab.PoweredOff)
		}
	}
	d.printf("All %d nodes are off.", len(c.Members()))

	d.chapter("The cluster boots again")
	d.begin()
	c.Boot(d.t)
	d.node, _ = d.roles(c.Members())
	d.run(0, "cssc", "nodes")
	d.written(c)
}

// changed shows that the vice is the master, and the time without one.
func (d *demo) changed(c *lab.Cluster, old, vice *lab.Node) {
	next, _ := d.roles(c.Members())
	if next != vice {
		d.t.Fatalf("after %s %s is master, want the vice %s", old.Name, next.Name, vice.Name)
	}
	d.node = next
	d.run(0, "cssc", "status")
	d.written(c)
}

// begin sets the time from which the clients' files are read.
func (d *demo) begin() { d.since = time.Now() }

// written waits until the clients of the nodes, by default all, have written new entries, and compares them
// with those of the primary.
func (d *demo) written(c *lab.Cluster, nodes ...*lab.Node) {
	if len(nodes) == 0 {
		nodes = c.Members()
	}
	after := time.Now()
	for _, node := range nodes {
		lab.Eventually(d.t, commandTimeout, "the client of "+node.Name+" writes", func() error {
			info, err := os.Stat(filepath.Join(c.Shared(), node.Name))
			if err == nil && !info.ModTime().After(after) {
				err = errors.New("nothing new is acknowledged")
			}

			return err
		})
	}
	command := []string{"tally", "check", "-last", fmt.Sprintf("%.1fs", time.Since(d.since).Seconds())}
	for _, node := range c.Members() {
		command = append(command, "/lab/"+node.Name)
	}
	d.run(0, command...)
}

// cluster creates the nodes and installs the example on each.
func (d *demo) cluster() *lab.Cluster {
	c := lab.NewCluster(d.t, lab.ClusterConfig{Size: clusterSize})
	for line := range strings.Lines(c.Text()) {
		fmt.Print("      │ " + line)
	}
	d.printf("Every node has the same file and the same key, and the example that comes with cssc:")
	program := lab.BuildProgram(d.t, "./"+example)
	for _, node := range c.Members() {
		node.Copy(d.t, program, "/usr/local/bin/tally")
		// All nodes of the lab share this folder, so one of them can show all files.
		node.WriteFile(d.t, "/etc/systemd/system/tally-writer.service.d/demo.conf", "[Service]\nEnvironment=WRITTEN=/lab/%H\n")
		for _, unit := range []string{"tally.service", "tally-writer.service"} {
			node.Copy(d.t, filepath.Join(d.repository(), example, unit), "/etc/systemd/system/"+unit)
			if err := lab.Enable(node, unit); err != nil {
				d.t.Fatalf("enable %s: %v", unit, err)
			}
		}
	}
	d.printf("    tally.service         WantedBy=cssc-init-0.target   keeps numbers; by callbacks it is primary on the master, secondary on the vice")
	d.printf("    tally-writer.service  WantedBy=cssc-ready.target    a client: writes a number, waits until it is acknowledged, then the next")

	return c
}

// example is the folder of the service pair.
const example = "contrib/examples/tally"

func (d *demo) repository() string {
	top, err := lab.Repository()
	if err != nil {
		d.t.Fatalf("find the example: %v", err)
	}

	return top
}

// roles waits until the nodes agree on a master and a vice among them and are idle, the vice is in sync, and the master
// has received that all are up.
func (d *demo) roles(nodes []*lab.Node) (master, vice *lab.Node) {
	lab.Eventually(d.t, commandTimeout, "one master and one vice", func() (err error) {
		if master, vice, err = d.agreed(nodes); err != nil {
			return err
		}
		for _, node := range nodes {
			err = errors.Join(err, checkStatus(master, node, "state=up"))
		}
		if members, _, failure := master.Exec("cssc", "insync", "get", "tally"); failure != nil || !strings.Contains(members, vice.Name) {
			return errors.Join(err, failure, fmt.Errorf("the vice %s is not in sync", vice.Name))
		}

		return err
	})

	return master, vice
}

func (d *demo) agreed(nodes []*lab.Node) (master, vice *lab.Node, err error) {
	status := ""
	for _, node := range nodes {
		view, err := node.View(d.ctx())
		if err != nil {
			return nil, nil, err
		}
		if view.State != "up" || view.Sequence != "" || view.Headless {
			return nil, nil, fmt.Errorf("%s is %s, sequence %q", node.Name, view.State, view.Sequence)
		}
		if status != "" && status != view.Master+view.Vice {
			return nil, nil, fmt.Errorf("%s knows of another master or vice", node.Name)
		}
		status = view.Master + view.Vice
		switch view.Role {
		case "master":
			master = node
		case "vice":
			vice = node
		}
	}
	if master == nil || vice == nil || status != master.Name+vice.Name {
		return nil, nil, errors.New("no master or no vice yet")
	}

	return master, vice, nil
}

// waitStatus waits until cssc status on one node shows the text for another.
func (d *demo) waitStatus(node, other *lab.Node, what string) {
	lab.Eventually(d.t, commandTimeout, "the status of "+other.Name, func() error { return checkStatus(node, other, what) })
}

func checkStatus(node, other *lab.Node, what string) error {
	status, _, err := node.Exec("cssc", "status")
	if err == nil && !regexp.MustCompile("(?m)^node "+other.Name+" .* "+what+" ").MatchString(status) {
		err = fmt.Errorf("%s has not received that %s has %s", node.Name, other.Name, what)
	}

	return err
}

func others(nodes []*lab.Node, but *lab.Node) []*lab.Node {
	var all []*lab.Node
	for _, node := range nodes {
		if node != but {
			all = append(all, node)
		}
	}

	return all
}
