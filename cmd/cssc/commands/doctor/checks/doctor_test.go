package checks

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/linux/freespace"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// healthy returns all facts of the vice of a healthy cluster of three.
func healthy() Facts {
	on := Fact[string]{Value: "enabled"}
	yes := Fact[bool]{Value: true}
	room := Fact[freespace.Space]{Value: freespace.Space{FreeBytes: 1 << 30, FreeInodes: 1 << 20, Inodes: true}}
	f := Facts{
		CLI: "1.2.3", Root: true,
		Agent: Fact[Agent]{Value: Agent{Status: levels.Status{
			View:    levels.View{Node: "n2", State: levels.StateUp, Role: levels.RoleVice, Master: "n1", Vice: "n2"},
			Version: "1.2.3", Election: "following", Quorate: true, Voters: 3, VotersHeard: 3,
		}}},
		Keys:   Fact[[]levels.KeyView]{Value: []levels.KeyView{{Key: "0011223344aa", Primary: true, Nodes: []levels.NodeID{"n1", "n2", "n3"}}}},
		Config: Fact[config.Config]{Value: clusterConfig()},
		Host: Host{
			Systemd: Fact[int]{Value: 257},
			Enabled: map[string]Fact[string]{"cssc-agent.service": on, "cssc-leave.service": on, "cssc-standalone.service": on},
			Window:  Fact[time.Duration]{Value: time.Hour}, StopTimeout: Fact[time.Duration]{Value: time.Minute},
			AgentWatchdog: Fact[time.Duration]{Value: 10 * time.Second}, GuardWatchdog: Fact[time.Duration]{Value: 500 * time.Millisecond},
			GuardActive: Fact[string]{Value: "active"}, HardwareWatchdog: Fact[time.Duration]{Value: 20 * time.Second},
			Targets: true, Synchronized: yes, BusPolicy: true, PolkitActions: true, Polkit: yes, PersistentJournal: true,
			StateSpace: room, RunSpace: room, MTU: Fact[int]{Value: 1500},
		},
		Members: Fact[[]Member]{Value: []Member{
			{Name: "db.service", Target: levels.RoleTarget(levels.RoleMaster, 3), Start: 90 * time.Second, Stop: 90 * time.Second},
		}},
	}
	for _, name := range []levels.NodeID{"n1", "n2", "n3"} {
		f.Agent.Value.Nodes = append(f.Agent.Value.Nodes, levels.NodeView{
			Node: name, State: levels.StateUp, Role: levels.RoleSpare, Eligible: true, Qualified: true, Self: name == "n2", Address: "192.0.2.1:7946",
			Vote: true, Alive: true, Version: "1.2.3", ConfigHash: "aa", InStep: true,
		})
		if name != "n2" {
			f.Others = append(f.Others, Other{Node: name, Master: "n1", Clock: Fact[Clock]{Value: Clock{Ahead: time.Millisecond, Error: time.Millisecond, RateError: 2}}})
		}
	}

	for i := range f.Others {
		f.Others[i].Nodes = slices.Clone(f.Agent.Value.Nodes)
	}

	return f
}

// suspect makes nodes silent in the election, while they still answer requests.
func suspect(f *Facts, nodes ...int) {
	for _, i := range nodes {
		f.Agent.Value.Nodes[i].Alive, f.Agent.Value.Nodes[i].Suspect = false, true
	}
}

func clusterConfig() config.Config {
	c := config.Config{
		Levels: machine.DefaultConfig("n2"), Files: []string{"/etc/cssc/cssc.toml"},
		Mastership: config.Mastership{Lease: 2 * time.Second, ClockErrorPermille: 10, SelfFence: "reboot", TwoNode: "hold"},
		Security:   config.Security{Keyring: "/etc/cssc/keyring"},
		Local:      config.Local{Node: "n2"},
		Shutdown:   config.Shutdown{Timeout: 55 * time.Minute, Margin: 5 * time.Second, Emergency: 45 * time.Second},
	}
	for _, name := range []levels.NodeID{"n1", "n2", "n3"} {
		c.Nodes = append(c.Nodes, config.Node{Name: name, Address: "192.0.2.1:7946", Eligible: true, Vote: true})
	}

	return c
}

// text returns the results other than a pass, one a line, as "check verdict text → do".
func text(results []Result) string {
	var lines []string
	for _, r := range results {
		if r.Verdict != Pass {
			lines = append(lines, fmt.Sprintf("%s %s %s → %s", r.Check, r.Verdict, r.Text, strings.Join(r.Do, "; ")))
		}
	}

	return strings.Join(lines, "\n")
}

// TestHealthyClusterPasses checks that every check has a result, and that all of them pass.
func TestHealthyClusterPasses(t *testing.T) {
	t.Parallel()
	results := Examine(healthy())
	if ill := text(results); ill != "" {
		t.Errorf("a healthy node:\n%s", ill)
	}
	for _, c := range checks() {
		if !slices.ContainsFunc(results, func(r Result) bool { return r.Check == c.name }) {
			t.Errorf("the check %s says nothing", c.name)
		}
	}
	for _, want := range []string{
		"if n1, the master, is lost: quorum 2 of 3, the vice n2 takes over",
		"if n3 is lost: quorum 2 of 3, n1 stays master",
	} {
		if !slices.ContainsFunc(results, func(r Result) bool { return r.Text == want }) {
			t.Errorf("no result says %q", want)
		}
	}
}

func TestProbePowersNothingOff(t *testing.T) {
	t.Parallel()
	var f Facts
	a := &f.Agent.Value
	a.Master, a.Succession = "n1", &levels.Succession{Master: "n1", Successor: "n2", Ready: true, ByProbe: true}
	a.Nodes = []levels.NodeView{{Node: "n2", State: levels.StateUp, Alive: true, Eligible: true, Qualified: true}}
	if got := checkLossOfTwo(f, levels.NodeView{Node: "n1"}, "").Text; got != "n2 takes over when nobody answers for the master's address" {
		t.Errorf("got %q", got)
	}
}

// faultCase is a fault, and the prefixes of all expected results other than a pass.
type faultCase struct {
	name string
	make func(f *Facts)
	want []string
}

func node(f *Facts, name levels.NodeID) *levels.NodeView {
	nodes := f.Agent.Value.Nodes
	return &nodes[slices.IndexFunc(nodes, func(n levels.NodeView) bool { return n.Node == name })]
}

// silence makes a node silent for all others.
func silence(f *Facts, name levels.NodeID) {
	node(f, name).Alive = false
	f.Others = slices.DeleteFunc(f.Others, func(o Other) bool { return o.Node == name })
	for _, other := range f.Others {
		other.Nodes[slices.IndexFunc(other.Nodes, func(n levels.NodeView) bool { return n.Node == name })].Alive = false
	}
}

func faultCases() []faultCase {
	return []faultCase{
		{"agent down", func(f *Facts) {
			f.Agent.Why, f.Keys.Why, f.Members.Why, f.Others = "cssc-agent is not running", "the agent does not answer", "the agent does not answer", nil
			f.Reach = []string{"start it: systemctl start cssc-agent"}
		}, []string{
			"agent fail no answer from the agent: cssc-agent is not running → start it: systemctl start", "versions skip the versions of the agents",
			"drift skip", "keys skip the keys of the other nodes", "nodes skip", "quorum skip", "fitness skip", "limits skip the limits of the members",
			"bus skip operations",
		}},
		{"agent down, standalone", func(f *Facts) { f.Host.Standalone = true }, []string{"boot warn the next boot is stand-alone"}},
		{"attention", func(f *Facts) { f.Agent.Value.Attention = problems(levels.ProblemHeld, "init is held at level 3") }, []string{"agent warn init is held at level 3 → details"}},
		{
			"not enabled", func(f *Facts) { f.Host.Enabled["cssc-agent.service"] = Fact[string]{Value: "disabled"} },
			[]string{"boot warn not enabled, so not started at the next boot: cssc-agent.service (disabled) → systemctl enable"},
		},
		{"masked", func(f *Facts) { f.Host.Enabled["cssc-leave.service"] = Fact[string]{Value: "masked"} }, []string{"boot fail cssc-leave.service is masked"}},
		{"only the programs", func(f *Facts) { f.Host.Enabled["cssc-agent.service"] = Fact[string]{Value: "not-found"} }, []string{
			"boot fail cssc-agent.service is not installed: the programs alone are not enough → install the package",
		}},
		{"generator denied", func(f *Facts) { f.Host.Targets, f.Host.SELinux = false, true }, []string{
			"units fail the targets of the levels are missing: cssc-generator has not written them → systemctl daemon-reload; then: journalctl -b -t cssc-generator; SELinux may deny",
		}},
		{"firewalld", func(f *Facts) {
			f.Host.Firewalld.Value, f.Agent.Value.Master, f.Agent.Value.Quorate = true, "", false
			suspect(f, 0)
		}, []string{
			"quorum fail this node receives no packets from the master n1, which leads n3: the election uses UDP → check that the cluster port is open for UDP in both directions, " +
				"starting with this node's firewall; details: cssc explain; firewalld is active on this node; to allow cluster traffic: firewall-cmd --permanent --add-service=cssc",
		}},
		{"old systemd", func(f *Facts) { f.Host.Systemd.Value = 248 }, []string{"versions fail systemd 248 is older than 249"}},
		{"oldest systemd", func(f *Facts) { f.Host.Systemd.Value = 249 }, nil},
		{"other cssc", func(f *Facts) { f.CLI = "1.3.0" }, []string{"versions warn cssc is version 1.3.0, but the running agent is 1.2.3 → after an upgrade"}},
		{"upgrade half done", func(f *Facts) { node(f, "n3").Version = "1.1.0" }, []string{"versions warn the agents have different versions: 1.1.0 on n3; 1.2.3 on n1, n2"}},
		{"outdated adapters", func(f *Facts) {
			f.Agent.Value.Attention = []levels.Problem{levels.NewProblem(levels.ProblemProgramOutdated, "restart a")}
			f.Others[0].Attention = []levels.Problem{levels.NewProblem(levels.ProblemProgramOutdated, "restart b")}
		}, []string{"versions warn on n2: restart a", "versions warn on n1: restart b"}},
		{"broken configuration", func(f *Facts) {
			f.Config.Why, f.ConfigProblems = "cssc.toml:2:1", []string{"/etc/cssc/cssc.toml:2:1: cluster.nmae: unknown key"}
		}, []string{
			"configuration fail /etc/cssc/cssc.toml:2:1: cluster.nmae: unknown key → correct it", "keys skip", "voters skip", "logind skip", "limits skip", "units skip",
			"resources skip", "guard skip", "network skip",
		}},
		{"resources", func(f *Facts) {
			f.ResourceProblems, f.ResourceWarnings = []string{"resource db agent: not installed"}, []string{"srv.mount: if its disk is shared"}
		}, []string{"resources fail resource db agent: not installed → correct it", "resources warn srv.mount: if its disk is shared"}},
		{"drift", func(f *Facts) {
			n := node(f, "n3")
			n.InStep, n.Differs, n.ConfigHash = false, []string{"mastership.lease"}, "bb"
		}, []string{"drift fail n3 has a different configuration from n1, n2: mastership.lease; a node that differs takes a role only if no other node can → on n3: make"}},
		{"drift here", func(f *Facts) {
			for _, name := range []levels.NodeID{"n1", "n3"} {
				n := node(f, name)
				n.InStep, n.Differs, n.ConfigHash = false, []string{"node.address"}, "bb"
			}
		}, []string{"drift fail this node's configuration differs from that of n1, n3: node.address; a node that differs takes a role only if no other node can → make this node's /etc/cssc match"}},
		{"drift here, one node unknown", func(f *Facts) {
			n := node(f, "n3")
			n.InStep, n.Differs, n.ConfigHash, node(f, "n1").ConfigHash = false, []string{"node.address"}, "bb", ""
			for i := range f.Others[1].Nodes {
				f.Others[1].Nodes[i].ConfigHash = "bb"
			}
			f.Others = f.Others[1:]
		}, []string{"drift fail this node's configuration differs from that of n1, n3: node.address"}},
		{"drift between two", func(f *Facts) {
			silence(f, "n1")
			n := node(f, "n3")
			n.InStep, n.ConfigHash, node(f, "n1").ConfigHash, f.Others[0].Nodes = false, "bb", "", nil
		}, []string{
			"drift fail n3 and this node have different configurations: settings unknown", "nodes fail n1 is down or unreachable",
			"quorum warn if n2 is lost: no quorum", "quorum warn if n3 is lost: no quorum",
		}},
		{"no key", func(f *Facts) { f.Config.Value.Security = config.Security{Insecure: true} }, []string{"keys warn cluster traffic is not encrypted"}},
		{"keyring open", func(f *Facts) { f.Keyring = FactOf(0, errors.New("others may read or change it")) }, []string{"keys fail the agent cannot start again: others may"}},
		{"keyring, not root", func(f *Facts) { f.Root, f.Keyring = false, FactOf(0, errors.New("permission denied")) }, []string{"keys skip the keyring file not checked: only root"}},
		{"key missing", func(f *Facts) {
			f.Keys.Value[0].Nodes, f.Keys.Value[0].Missing = []levels.NodeID{"n1", "n2"}, []levels.NodeID{"n3"}
			f.Keys.Value = append(f.Keys.Value, levels.KeyView{Key: "ffff00001111", Nodes: []levels.NodeID{"n3"}, Missing: []levels.NodeID{"n1", "n2"}})
		}, []string{"keys fail key 0011223344aa is in use, but missing on: n3", "keys warn a key rotation is not complete: old keys"}},
		{"keys not told, status told", func(f *Facts) {
			f.Keys.Value[0].Nodes, f.Keys.Value[0].Missing = []levels.NodeID{"n1", "n2"}, []levels.NodeID{"n3"}
		}, []string{"keys skip the keys of n3 not checked: no answer"}},
		{"keys not told", func(f *Facts) {
			f.Keys.Value[0].Nodes, f.Keys.Value[0].Missing, f.Others[1].Why = []levels.NodeID{"n1", "n2"}, []levels.NodeID{"n3"}, "no answer within 3s"
		}, []string{"keys skip the keys of n3 not checked: no answer", "nodes warn n3 sends gossip but does not answer requests: no answer within 3s"}},
		{"rotation half done", func(f *Facts) {
			f.Keys.Value = append(f.Keys.Value, levels.KeyView{Key: "ffff00001111", Nodes: []levels.NodeID{"n1"}})
		}, []string{"keys warn a key rotation is not complete: old keys are still accepted: ffff00001111"}},
		{"two primaries", func(f *Facts) {
			f.Keys.Value = append(f.Keys.Value, levels.KeyView{Key: "ffff00001111", Primary: true})
		}, []string{"keys warn the nodes encrypt with different keys: 0011223344aa, ffff00001111"}},
		{"silent node", func(f *Facts) {
			silence(f, "n3")
			f.Agent.Value.VotersHeard = 2
		}, []string{
			"nodes fail n3 is down or unreachable", "quorum warn if n1, the master, is lost: no quorum, 1 of 3: no master", "quorum warn if n2 is lost: no quorum, 1 of 3",
		}},
		{"node that left", func(f *Facts) {
			n := node(f, "n3")
			n.Alive, n.Heard, n.State, n.Vote, f.Agent.Value.Voters, f.Agent.Value.VotersHeard = false, 1, levels.StateDown, false, 2, 2
			node(f, "n1").SecondVote = true
		}, []string{
			"nodes warn n3 has left the cluster → on n3: cssc start", "quorum warn if n1, the master, is lost: no node takes over automatically",
			"quorum warn if n2 is lost: n1 continues alone, and no node can take over from it",
		}},
		{"node that does not answer", func(f *Facts) { f.Others[0] = Other{Node: "n1", Why: "timed out"} }, []string{"nodes warn n1 sends gossip but does not answer requests: timed out"}},
		{"trouble elsewhere", func(f *Facts) { f.Others[1].Attention = problems(levels.ProblemHeld, "init is held at level 2") }, []string{"nodes warn on n3: init is held at level 2 → on n3: cssc explain"}},
		{"no quorum", func(f *Facts) {
			silence(f, "n1")
			silence(f, "n3")
			f.Agent.Value.Quorate = false
		}, []string{
			"drift skip the configurations of the other nodes not checked: none is known", "nodes fail this node cannot reach any other node: n1, n3; check this node first",
			"quorum fail no quorum: 1 of 3 votes are reachable, 2 are needed",
		}},
		{"port in use", func(f *Facts) {
			silence(f, "n1")
			silence(f, "n3")
			f.Agent.Value.Quorate, f.Agent.Value.Attention = false, problems(levels.ProblemNetworkFailed, "port 7946 is in use")
		}, []string{"drift skip", "nodes fail this node cannot reach any other node: n1, n3; check this node first: port 7946 is in use → on this node, check", "quorum fail"}},
		{"cut link", func(f *Facts) { node(f, "n3").Alive, f.Others = false, f.Others[:1] }, []string{
			"nodes fail n3 cannot reach this node, but can reach n1 → check the network between n3 and this node", "quorum warn", "quorum warn",
		}},
		{"no master", func(f *Facts) { f.Agent.Value.Master, f.Others[0].Master, f.Others[1].Master = "", "", "" }, []string{"quorum fail no master, although a majority is reachable"}},
		{"no master here, although its messages arrive", func(f *Facts) { f.Agent.Value.Master, f.Agent.Value.Quorate = "", false }, []string{
			"quorum fail this node does not follow the master n1, which leads n3 → details: cssc explain",
		}},
		{"no master there, although its messages arrive", func(f *Facts) { f.Others[1].Master = "" }, []string{
			"nodes fail n3 does not follow the master n1 → cssc explain n3",
		}},
		{"no quorum, although all messages arrive", func(f *Facts) {
			f.Agent.Value.Master, f.Agent.Value.Quorate, f.Others[0].Master, f.Others[1].Master = "", false, "", ""
		}, []string{"quorum fail no quorum, although 3 of 3 votes are reachable → details: cssc explain"}},
		{"UDP from there is lost", func(f *Facts) { suspect(f, 2) }, []string{
			"nodes fail the master n1 receives no packets from n3, although it is reachable over TCP: the election uses UDP",
		}},
		{"address that answers for a silent master", func(f *Facts) {
			silence(f, "n1")
			a := &f.Agent.Value
			a.Nodes, a.Master, a.Quorate, a.Why, f.Others = a.Nodes[:2], "", false, "the master's address answers", nil
			a.Succession = &levels.Succession{Master: "n1", Successor: "n2", ByProbe: true}
		}, []string{"drift skip", "nodes fail", "quorum fail no master: the master's address answers"}},
		{"holder without a device", func(f *Facts) { f.Agent.Value.Holder = &levels.HolderView{Node: "n1"} }, []string{
			"quorum warn if n1, the master, is lost: quorum 2 of 3, n2 is elected, but starts nothing until n1 answers",
		}},
		{"unfit vice", func(f *Facts) {
			f.Agent.Value.Nodes[1].Faults = []levels.Fault{{Kind: levels.FaultCheck, Name: "gateway", Text: "no reply"}}
			f.Agent.Value.Recovery = []string{"n2 waits"}
		}, []string{
			"quorum warn if n1, the master, is lost: quorum 2 of 3, n2 takes over, but it is unhealthy",
			"fitness warn n2 is unhealthy: check gateway fails: no reply; n2 waits → details: cssc explain n2",
		}},
		{"UDP closed here", func(f *Facts) { f.Agent.Value.Master, f.Agent.Value.Quorate = "", false; suspect(f, 0, 2) }, []string{
			"quorum fail this node receives no packets from the master n1, which leads n3: the election uses UDP → check that the cluster port is open for UDP in both directions, starting with this node's firewall",
		}},
		{"UDP closed there", func(f *Facts) { f.Others[1].Master = ""; suspect(f, 2) }, []string{
			"nodes fail n3 receives no packets from the master n1, although it is reachable over TCP: the election uses UDP → check that 192.0.2.1:7946 is open for UDP in both directions, starting with the firewall of n3",
		}},
		{"UDP closed everywhere", func(f *Facts) {
			f.Agent.Value.Master, f.Agent.Value.Quorate, f.Others[0].Master, f.Others[1].Master = "", false, "", ""
			suspect(f, 0, 2)
		}, []string{"quorum fail no quorum, although 3 of 3 votes are reachable over TCP: the election uses UDP"}},
		{"no vice", func(f *Facts) { f.Agent.Value.Vice = "" }, []string{"quorum warn if n1, the master, is lost: quorum 2 of 3, n2 could take over, but no vice is ready"}},
		{"no heir", func(f *Facts) {
			node(f, "n2").Qualified, node(f, "n3").Eligible, f.Agent.Value.Vice = false, false, ""
		}, []string{"quorum warn if n1, the master, is lost: quorum 2 of 3, but no node could take over → n2 is locked: cssc unlock n2"}},
		{"heir held", func(f *Facts) {
			node(f, "n2").Problem = levels.NewProblem(levels.ProblemGuardStopped, levels.TakesNoRole+"no guard")
			node(f, "n3").Eligible, f.Agent.Value.Vice = false, ""
		}, []string{"quorum warn if n1, the master, is lost: quorum 2 of 3, but no node could take over → n2 cannot take over: takes no role: no guard"}},
		{"not installed", func(f *Facts) {
			node(f, "n3").InStep, node(f, "n3").Problem = false, levels.NewProblem(levels.ProblemConfigNotInstalled, "not installed")
		}, []string{"drift fail n3 takes no new role: the agreed configuration is not installed there"}},
		{"heir barred", func(f *Facts) {
			node(f, "n2").Problem.Kind, node(f, "n3").Qualified, f.Agent.Value.Vice = levels.ProblemPromoteFailed, false, ""
		}, []string{"quorum warn if n1, the master, is lost: quorum 2 of 3, but no node could take over → n2 cannot hold a role after a failed promote: cssc explain n2; n3 is locked"}},
		{"one eligible", func(f *Facts) {
			f.Config.Value.Nodes[1].Eligible, f.Config.Value.Nodes[2].Eligible = false, false
		}, []string{"voters warn only one node is eligible"}},
		{"even voters", func(f *Facts) {
			f.Config.Value.Warnings = []config.Problem{{Key: "node", Text: "4 voters, an even number"}}
		}, []string{"voters warn 4 voters, an even number"}},
		{"surprising setting", func(f *Facts) {
			f.Config.Value.Warnings = []config.Problem{{File: "a", Line: 1, Column: 1, Key: "mastership.lease", Text: "is short"}}
		}, []string{"configuration warn a:1:1: mastership.lease: is short"}},
		{"two nodes", func(f *Facts) {
			f.Agent.Value.Nodes, f.Agent.Value.Voters, f.Agent.Value.VotersHeard, f.Others = f.Agent.Value.Nodes[:2], 2, 2, f.Others[:1]
		}, []string{"quorum warn if n1, the master, is lost: no node takes over automatically → when you are sure", "quorum warn if n2 is lost: n1 continues alone"}},
		{"calendar", func(f *Facts) { f.Others[0].Clock.Value.Ahead = -time.Hour }, []string{"clock warn the system clock of n1 is 1h0m0s behind this node's"}},
		{"lease clock", func(f *Facts) { f.Others[0].Clock.Value.Rate = -15 }, []string{"clock fail the lease clock of n1 differs by -15.0 permille"}},
		{"slow answers", func(f *Facts) { f.Others[0].Clock.Value.RateError = 20 }, []string{"clock skip the lease clock of n1 not checked: its responses were too slow"}},
		{"old agent's clock", func(f *Facts) { f.Others[0].Clock = Fact[Clock]{Why: "its agent is older"} }, []string{"clock skip the clocks of n1 not checked"}},
		{"unsynchronized", func(f *Facts) { f.Host.Synchronized.Value = false }, []string{"clock warn the system clock is not synchronized"}},
		{"short window", func(f *Facts) { f.Host.Window.Value = 5 * time.Second }, []string{"logind fail logind would cut a plain reboot short: logind waits 5s"}},
		{"short window, of which the agent complains, too", func(f *Facts) {
			f.Host.Window.Value = 5 * time.Second
			f.Agent.Value.Attention = problems(levels.ProblemLogindDelayShort, "in other words")
		}, []string{"logind fail logind would cut a plain reboot short: logind waits 5s"}},
		{"short stop", func(f *Facts) { f.Host.StopTimeout.Value = time.Second }, []string{"limits fail TimeoutStopSec: cssc-leave.service is given 1s"}},
		{"slow member", func(f *Facts) {
			m := &f.Members.Value[0]
			m.Start, m.Stop, m.Job = 5*time.Minute, 6*time.Minute, 7*time.Minute
			f.Config.Value.Levels.Recovery.Untimed = []levels.Sequence{levels.Demote}
		}, []string{
			"limits warn db.service may take 5m0s to start (TimeoutStartSec=), but its level 3 of promote fails after 1m30s", "limits warn db.service may wait 7m0s",
		}},
		{"slow stop with a set limit", func(f *Facts) {
			f.Members.Value[0].Stop = 6 * time.Minute
		}, []string{"limits warn db.service may take 6m0s to stop (TimeoutStopSec=), but demote kills it after 1m30s"}},
		{
			"the vice would wait", func(f *Facts) {
				f.Agent.Value.Delayed = "the master has changed too often: the next change is delayed"
			},
			[]string{"quorum warn if n1, the master, is lost: quorum 2 of 3, but n2 would not take over now: the master has changed too often"},
		},
		{"many members", func(f *Facts) { f.MembersUnread = 7 }, []string{"limits skip the limits of 7 more members not checked: there are too many to read"}},
		{"a note is no warning", func(f *Facts) { f.UnitNotes = []string{"db.service: own data"} }, nil},
		{"double enablement", func(f *Facts) { f.Units = []string{"db.service: also enabled in multi-user.target"} }, []string{"units warn db.service: also enabled in multi-user.target"}},
		{"no guard", func(f *Facts) { f.Host.GuardActive.Value = "failed" }, []string{"guard fail cssc-guard.service is failed"}},
		{"guard's watchdog", func(f *Facts) { f.Host.GuardWatchdog.Value = 0 }, []string{"guard warn the guard's watchdog (0s) does not match the lease of 2s"}},
		{
			"no watchdogs", func(f *Facts) { f.Host.AgentWatchdog.Value, f.Host.HardwareWatchdog.Value = 0, 0 },
			[]string{"watchdog warn systemd does not detect a hung agent", "watchdog warn no hardware watchdog is set"},
		},
		{"no policy", func(f *Facts) { f.Host.BusPolicy = false }, []string{"bus fail the bus policy org.cssc.Agent1.conf is not installed"}},
		{"no actions", func(f *Facts) { f.Host.PolkitActions = false }, []string{"bus warn polkit does not know the actions"}},
		{"no polkit", func(f *Facts) { f.Host.Polkit.Value = false }, nil},
		{"full", func(f *Facts) { f.Host.RunSpace.Value.FreeBytes = 1 << 20 }, []string{"state fail /run/cssc is full: 1 MiB"}},
		{"no inodes", func(f *Facts) { f.Host.StateSpace.Value.FreeInodes = 3 }, []string{"state fail /var/lib/cssc is full"}},
		{"nearly full", func(f *Facts) { f.Host.StateSpace.Value.FreeBytes = 32 << 20 }, []string{"state warn /var/lib/cssc is nearly full: 32 MiB"}},
		{"damaged", func(f *Facts) { f.Host.Damaged = []string{"/var/lib/cssc/vote.damaged-1"} }, []string{"state warn a damaged state file was set aside: /var/lib/cssc/vote.damaged-1"}},
		{"hidden state", func(f *Facts) { f.Host.IsStateHidden = true }, []string{"state skip damaged state files"}},
		{"volatile journal", func(f *Facts) { f.Host.PersistentJournal = false }, []string{"journal warn the journal is not persistent"}},
		{"small packets", func(f *Facts) { f.Host.MTU.Value = 1280 }, []string{"network warn MTU 1280"}},
		{"no systemd", func(f *Facts) { f.Host.MarkUnknown("no bus"); f.Host.Enabled = nil }, []string{
			"boot skip what starts at boot", "versions skip the version of systemd not checked: systemd does not answer: no bus", "clock skip clock synchronization", "logind skip InhibitDelayMaxSec= of logind not checked: systemd does not answer",
			"limits skip TimeoutStopSec=", "guard skip the guard", "watchdog skip the agent's", "watchdog skip the hardware", "bus skip polkit",
		}},
		{"cluster of one", func(f *Facts) {
			one := healthy()
			one.Agent.Value.Nodes, one.Agent.Value.Voters, one.Agent.Value.VotersHeard, one.Others = one.Agent.Value.Nodes[1:2], 1, 1, nil
			one.Config.Value.Nodes, one.Config.Value.Files, one.Host.HardwareWatchdog.Value = nil, nil, 0
			one.Host.GuardActive.Value, one.Keys = "inactive", Fact[[]levels.KeyView]{Why: "refused"}
			*f = one
		}, nil},
		{"witness", func(f *Facts) { f.Config.Value.Levels.Eligible, f.Host.GuardActive.Value = false, "inactive" }, nil},
	}
}

// TestEveryFaultIsFound changes one fact at a time.
func TestEveryFaultIsFound(t *testing.T) {
	t.Parallel()
	found := map[string]bool{}
	for _, a := range faultCases() {
		f := healthy()
		a.make(&f)
		results := Examine(f)
		var got []string
		for _, r := range results {
			if r.Verdict != Pass {
				got = append(got, text([]Result{r}))
				found[r.Check] = true
			}
			if (r.Verdict == Pass && len(r.Do) > 0) || ((r.Verdict == Warn || r.Verdict == Fail) && len(r.Do) == 0) {
				t.Errorf("%s: %s %s: to do: %q", a.name, r.Check, r.Verdict, r.Do)
			}
			if strings.HasSuffix(r.Text, ".") || strings.Contains(r.Text, "%!") {
				t.Errorf("%s: text %q", a.name, r.Text)
			}
		}
		if len(got) != len(a.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", a.name, strings.Join(got, "\n"), strings.Join(a.want, "\n"))

			continue
		}
		for i, want := range a.want {
			if !strings.HasPrefix(got[i], want) {
				t.Errorf("%s: got\n%s\nwant it to begin with\n%s", a.name, got[i], want)
			}
		}
	}
	for _, c := range checks() {
		if !found[c.name] {
			t.Errorf("the check %s has never found anything", c.name)
		}
	}
}

// TestManyNodesAreSummarized limits the length of the results for a large cluster.
func TestManyNodesAreSummarized(t *testing.T) {
	t.Parallel()
	f := healthy()
	for i := range 300 {
		n := f.Agent.Value.Nodes[2]
		n.Node, n.Vote = levels.NodeID(fmt.Sprintf("m%d", i)), i < 20
		f.Agent.Value.Nodes = append(f.Agent.Value.Nodes, n)
	}
	f.Agent.Value.Voters, f.Agent.Value.VotersHeard = 23, 23
	if count := len(Examine(f)); count > 60 {
		t.Errorf("%d results", count)
	}
}

// TestWorstComesFirst checks the order on a terminal.
func TestWorstComesFirst(t *testing.T) {
	t.Parallel()
	var got []string
	for _, r := range WorstFirst([]Result{pass("a"), skip("b", ""), warn("c"), fail("d"), pass("e"), fail("f")}) {
		got = append(got, string(r.Verdict))
	}
	if order := strings.Join(got, ","); order != "fail,fail,warn,skip,pass,pass" {
		t.Errorf("the order is %s", order)
	}
}

func problems(kind levels.ProblemKind, text string) []levels.Problem {
	return []levels.Problem{levels.NewProblem(kind, text)}
}
