//go:build integration && trials

package election_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// repeatCommands locks and unlocks a spare from another node until stop is called. Each command sends requests to the spare and
// to the master, and changes the cluster state.
func repeatCommands(c *harness.Cluster, from, spare *lab.Node) (stop func()) {
	done := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		for count := 2; ; count += 2 {
			for _, verb := range []string{"lock", "unlock"} {
				if output, code, err := from.Exec("cssc", verb, spare.Name); code != 0 || err != nil {
					c.T.Errorf("cssc %s %s on %s: status %d, %v:\n%s", verb, spare.Name, from.Name, code, err, output)

					return
				}
			}
			select {
			case <-done:
				c.Printf("%d commands have succeeded", count)

				return
			default:
			}
		}
	})
	stop = sync.OnceFunc(func() { close(done); work.Wait() })
	c.T.Cleanup(stop)

	return stop
}

// requestPages requests a page again and again until stop is called. Each request must succeed.
func requestPages(c *harness.Cluster, url string) (stop func()) {
	lab.Eventually(c.T, harness.SettleLimit, "a first answer from "+url, func() error {
		if _, ok := c.Get(c.T.Context(), url); !ok {
			return errors.New("no answer")
		}

		return nil
	})
	done := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		for count, ticks := 1, time.Tick(harness.ClientInterval); ; count++ {
			if _, ok := c.Get(c.T.Context(), url); !ok {
				c.T.Errorf("request %d of the client has failed", count)
			}
			select {
			case <-ticks:
			case <-done:
				c.Printf("the client has sent %d requests", count)

				return
			}
		}
	})
	stop = sync.OnceFunc(func() { close(done); work.Wait() })
	c.T.Cleanup(stop)

	return stop
}

// networkFault is a way to lose one network. report is what every node then says, and doctor what the master's doctor adds.
type networkFault struct {
	name           string
	begin, end     func()
	report, doctor string
}

func networkFaults(c *harness.Cluster, network lab.Network, roles harness.Roles) []networkFault {
	master, card := roles.Master, network.Interface()
	address := map[lab.Network]string{lab.First: master.Address + "/24", lab.Second: master.SecondAddress + "/64"}[network]
	add := "ip address add " + address + " dev " + card + map[lab.Network]string{lab.Second: " nodad"}[network]
	run := func(line string) func() { return func() { master.Run(c.T, "sh", "-ec", line) } }
	alone := `is down between ` + master.Name + ` \(`

	return []networkFault{
		{"is cut", func() { c.CutNetwork(c.T, network) }, c.HealNetwork, "is down between n1, n2, n3;", "is down between"},
		{
			"has no carrier", func() { master.PullCable(c.T, network) }, func() { master.PlugCable(c.T, network) },
			alone, card + " has no carrier",
		},
		{
			"drops what the master sends", func() {
				for _, other := range c.Without(master) {
					c.CutOn(c.T, network, master, other)
				}
			}, c.HealNetwork, `(delivers nothing from|is down between) ` + master.Name + ` \(`, master.Name, // without answers, ARP fails as well
		},
		{
			"has lost its address before a start of the agent",
			run("ip address del " + address + " dev " + card + "; systemctl restart " + harness.AgentUnit), run(add),
			alone, "no interface has the address",
		},
	}
}

// TestTrialEachFaultOfEachNetwork
//
// Goal: no fault of one network costs a lease, a command or a request of a client. Status, metrics and doctor report it.
// Method: an IPv4 and an IPv6 network, and a third one for the client. Commands and requests run without a pause.
func TestTrialEachFaultOfEachNetwork(t *testing.T) {
	const tables = "[endpoints]\nlisten = \"127.0.0.1:7947\"\n[[address]]\nip = \"" + harness.ClientAddress + "/24\"\n"
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, SecondNetwork: lab.IPv6, ClientNetwork: true, More: tables}, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallUnit("web.service",
			"[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 /run/none\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)
	f.WaitVotes(f.WaitStable().Master)
	roles := f.WaitStable()
	recorders := f.RecorderProcesses()
	stopClient := requestPages(f, "http://"+harness.ClientAddress+":8080/")
	for range harness.Trials() {
		for _, network := range []lab.Network{lab.First, lab.Second} {
			for _, fault := range networkFaults(f, network, roles) {
				playNetworkFault(f, int(network)+1, fault, roles)
			}
		}
	}
	stopClient()
	f.RequireUnchanged(roles, recorders)

	f.Fault("a switchover, a boot and a power cut without the first network")
	f.CutNetwork(t, lab.First)
	f.Expect(roles.Vice, 0, "cssc switchover --yes")
	roles.Master.WriteFile(t, "/etc/systemd/system/lab-network.service.d/unplugged.conf", "[Service]\nExecStart=/bin/ip address flush dev host0\n")
	roles.Master.Reboot(t)
	roles = f.WaitStable()
	awaitNetworkReport(f, "^network 1 is down between n1, n2, n3;", f.Members()...)
	roles.Master.PowerCut(t)
	f.WaitTakeover(roles, f.Without(roles.Master))
}

func playNetworkFault(c *harness.Cluster, number int, fault networkFault, roles harness.Roles) {
	const metrics = "probe get http://127.0.0.1:7947/metrics | grep -oE 'cssc_(network|diagnosis)[a-z_]*[{][^}]*[}] [0-9]+'"
	c.Fault("network %d %s", number, fault.name)
	restarts := strings.Contains(fault.name, "agent") // a command may fail while the master's agent restarts
	if restarts {
		fault.begin()
		c.WaitStable()
	}
	stop := repeatCommands(c, roles.Vice, c.Spares(roles)[0])
	if !restarts {
		fault.begin()
	}
	awaitNetworkReport(c, fmt.Sprintf("^network %d %s", number, fault.report), c.Members()...)
	c.Expect(roles.Vice, 0, metrics, fmt.Sprintf(`cssc_network_silent_nodes\{address="[^"]*",network="%d"\}\s[12]`, number),
		`cssc_diagnosis\{kind="network-silent",severity="warning"\}\s1`)
	c.Expect(roles.Master, 0, "cssc doctor | grep network", fmt.Sprintf("network %d.* %s", number, fault.doctor))
	fault.end()
	awaitNetworkReport(c, "", c.Members()...)
	stop()
}

// TestTrialNetworksAreSetUpAndChanged
//
// Goal: init, join and node add take several addresses. Apply adds and removes networks in a running cluster, and refuses to break it.
// Method: bare nodes. The history shows that the first master serves throughout.
func TestTrialNetworksAreSetUpAndChanged(t *testing.T) {
	f := fixture.NewBareClusterOf(t, lab.ClusterConfig{Size: 3, SecondNetwork: lab.IPv4})
	n1, n2, n3 := f.Members()[0], f.Members()[1], f.Members()[2]
	fixture.ExpectNoChange(f, n1, 4, "cssc init web n1=192.0.2.1,203.0.113.77 n2=192.0.2.2,203.0.113.2", "does not have the address 203.0.113.77")
	token := fixture.FoundCluster(f, n1, "cssc init web n1=192.0.2.1,203.0.113.1 n2=192.0.2.2,203.0.113.2")
	f.CutNetwork(t, lab.First)
	f.Expect(n2, 0, "cssc join 203.0.113.1 --token "+token, "^n2 has joined")
	f.Expect(n2, 0, "cssc node add n3=192.0.2.3,203.0.113.3 --yes", `node n3 is added: 192.0.2.3:7946,203.0.113.3:7946`)
	f.Expect(n3, 0, "ip address flush dev host0; cssc join 203.0.113.2 --token "+token, "^n3 has joined", "does not have its address 192.0.2.3")
	awaitNetworkReport(f, "^network 1 is down between n1, n2, n3;", f.Members()...)
	f.Expect(n3, 0, "cssc explain n1 || true", `on network 1 \(192.0.2.1:7946\), n1 (receives nothing from|does not reach) n[23]`)

	both := n1.ReadFile(t, harness.ConfigPath)
	first, second := both, both
	for i := 1; i <= 3; i++ {
		more := fmt.Sprintf("more_addresses = [\"203.0.113.%d\"]\n", i)
		first = strings.Replace(first, more, "", 1)
		second = strings.NewReplacer(more, "", fmt.Sprintf("192.0.2.%d", i), fmt.Sprintf("203.0.113.%d", i)).Replace(second)
	}
	f.ExpectApply(n2, 4, first, "--yes", "removes the only network that carries messages", "first repair network 1")
	f.ExpectApply(n2, 0, both+"\n[limits]\nhistory_runs = 71\n", "--yes")
	n3.Run(t, "ip", "address", "add", "192.0.2.3/24", "dev", "host0")
	f.HealNetwork()
	awaitNetworkReport(f, "", f.Members()...)

	roles := f.WaitStable()
	recorders, agents := f.RecorderProcesses(), harness.MainPIDs(t, n1, harness.AgentUnit)
	f.ExpectApply(n2, 0, first, "--yes", `node n1: more_addresses \["203.0.113.1:7946"\] → \[\]`, "keep services and roles")
	f.Expect(n1, 1, "ss -Hlntu | grep 203.0.113")
	f.ExpectApply(n2, 4, strings.Replace(both, "203.0.113.3", "203.0.113.33", 1), "--yes", "n3.*does not have the address 203.0.113.33")
	f.ExpectApply(n2, 0, both, "--yes", "keep services and roles")
	f.CutNetwork(t, lab.First)
	awaitNetworkReport(f, "^network 1 is down", f.Members()...)
	f.RequireUnchanged(roles, recorders)
	if now := harness.MainPIDs(t, n1, harness.AgentUnit); now != agents {
		t.Errorf("the agent of n1 has restarted: process %s, then %s", agents, now)
	}

	f.Fault("the dead first network is removed")
	f.ExpectApply(n2, 0, second, "--yes", "the cluster address of n1, n2, n3 changes")
	awaitNetworkReport(f, "", f.Members()...)
	if after := f.WaitStable(); after.Master != n1 || f.CountMasterships() != 1 {
		t.Errorf("%s is master after %d masterships, want n1 in the first one", after.Master.Name, f.CountMasterships())
	}
}
