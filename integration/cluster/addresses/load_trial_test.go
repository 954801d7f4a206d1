//go:build integration && trials

package addresses_test

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

func manyAddresses(count int) (addresses []string, text string) {
	for i := range count {
		addresses = append(addresses, fmt.Sprint("192.0.2.", 100+i))
		text += fmt.Sprintf("[[address]]\nip = \"%s/24\"\n", addresses[i])
	}

	return addresses, text
}

// TestTrialBusyMasterSwitchesOver stops 20 addresses on a master with 108,000 sockets of another address.
func TestTrialBusyMasterSwitchesOver(t *testing.T) {
	addresses, text := manyAddresses(20)
	u := &addressUpgrade{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: text}, harness.CalmLease), addresses}
	u.Boot(t)
	master := u.WaitStable().Master
	for range 6 {
		master.Run(t, "systemd-run", "--quiet", "--property=Type=notify", "--property=LimitNOFILE=19000", "probe", "sockets", "9000")
	}
	u.measure("the switchover", master, u.switchOver)
}

// TestTrialHundredAddresses
//
// Goal: 100 addresses are added, moved and removed without a problem of the agent, and no node exceeds the ARP rate.
// Method: an observer on the bridge records probes and announcements. The CPU time of each step is logged.
func TestTrialHundredAddresses(t *testing.T) {
	addresses, text := manyAddresses(100)
	u := &addressUpgrade{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease), addresses}
	u.Boot(t)
	u.HostAddress(t)
	packets := u.recordAnnouncements()
	roles := u.WaitStable()
	apply := func(node *lab.Node, more string) {
		node.WriteFile(t, "/run/next.toml", u.Text()+more)
		if output := node.Run(t, "cssc", "apply", "--yes", "/run/next.toml"); strings.Contains(output, "cannot tell") {
			t.Errorf("not all addresses were probed:\n%s", output)
		}
	}
	u.measure("adding", roles.Master, func() {
		apply(roles.Master, text)
		u.awaitAddressesOn(roles.Master)
	})
	u.measure("the switchover", roles.Master, u.switchOver)
	hardware := hardwareOf((&fixture.AddressCluster{Cluster: u.Cluster}), roles.Vice)
	lab.Eventually(t, harness.SettleLimit, "an announcement of each address by the new master", func() error {
		seen := packets()
		for _, ip := range addresses {
			if !strings.Contains(seen, fmt.Sprintln(hardware, ip, ip)) {
				return fmt.Errorf("%s is missing", ip)
			}
		}

		return nil
	})
	u.measure("removing", roles.Vice, func() {
		u.addresses = nil
		apply(roles.Vice, "")
		u.awaitAddressesOn(roles.Vice)
	})
	checkARPRate(t, packets())
	for _, node := range u.Members() {
		if problems, _, _ := node.Exec("journalctl", "-q", "-u", harness.AgentUnit, "--grep", "cannot be asked"); problems != "" {
			t.Errorf("%s: %s", node.Name, problems)
		}
	}
}

// recordAnnouncements returns a function that reads the lines of "probe announcements".
func (u *addressUpgrade) recordAnnouncements() func() string {
	t := u.T
	t.Helper()
	output, err := os.Create(u.Shared() + "/announcements")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	observer := u.Command(ctx, "chrt", "--fifo", "1", lab.BuildProgram(t, "./integration/cmd/probe"), "announcements", "br0")
	observer.Stdout = output
	if err := observer.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop()
		_ = observer.Wait() // it was killed
		_ = output.Close()
	})

	return func() string {
		text, _ := os.ReadFile(output.Name())

		return string(text)
	}
}

// checkARPRate fails if a machine has sent 15 packets within a second.
func checkARPRate(t *testing.T, lines string) {
	t.Helper()
	times, most := map[string][]int64{}, 0
	for line := range strings.Lines(lines) {
		fields := strings.Fields(line)
		at, _ := strconv.ParseInt(fields[0], 10, 64)
		recent := append(times[fields[1]], at)
		for recent[0] <= at-time.Second.Microseconds() {
			recent = recent[1:]
		}
		times[fields[1]], most = recent, max(most, len(recent))
	}
	if t.Logf("at most %d ARP packets in a second", most); most >= 15 {
		t.Errorf("a switch would have disabled the port:\n%s", lines)
	}
}

// measure logs the duration of a step, and the CPU time that the node's services have used for it.
func (u *addressUpgrade) measure(name string, node *lab.Node, step func()) {
	read := func() map[string]int64 {
		used := map[string]int64{}
		for line := range strings.Lines(node.Run(u.T, "sh", "-c", "cd /sys/fs/cgroup; grep usage_usec cpu.stat init.scope/cpu.stat system.slice/*/cpu.stat || true")) {
			group, number, _ := strings.Cut(strings.TrimSpace(line), "cpu.stat:usage_usec ")
			used[strings.TrimPrefix(group, "system.slice/")], _ = strconv.ParseInt(number, 10, 64)
		}

		return used
	}
	before, begin := read(), time.Now()
	step()
	report := fmt.Sprintf("%s took %v; CPU time on %s:", name, time.Since(begin).Round(time.Millisecond), node.Name)
	for group, now := range read() {
		if used := (now - before[group]) / 1000; used >= 100 {
			report += fmt.Sprintf(" /%s %d ms,", group, used)
		}
	}
	u.T.Log(report)
}
