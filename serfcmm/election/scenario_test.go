package election_test

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/cssc-ha/cssc/integration/scenario"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestScenarios runs the cases of testdata/scenarios. Each case is a cluster with a list of commands. The
// output shows what every node does, with the true time, and the final states. Machine.Check, I1, I2 and I8
// are checked after every step.
func TestScenarios(t *testing.T) {
	t.Parallel()
	scenario.Run(t, "testdata/scenarios", "", 100, runCase)
}

func runCase(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	c := newCluster(t)
	var nodes []string
	for _, arg := range d.CmdArgs[1:] {
		if arg.Key == "nodes" {
			nodes = strings.Split(strings.Join(arg.Vals, ","), ",")
		} else {
			c.option(arg.Key, strings.Join(arg.Vals, ","))
		}
	}
	if nodes == nil {
		nodes = []string{"n1", "n2", "n3"}
	}
	for _, node := range nodes {
		c.base.Nodes = append(c.base.Nodes, parseNode(node))
	}
	for _, node := range c.base.Nodes {
		c.add(node.ID)
	}
	for line := range strings.Lines(d.Input) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		c.quiet = false
		c.say("> %s", line)
		c.line(line)
	}
	c.quiet = false
	for _, id := range c.order {
		if n := c.nodes[id]; n.machine != nil {
			c.say("= %s", strings.ReplaceAll(strings.TrimSpace(n.machine.Describe()), "\n", "\n= "))
		} else {
			c.say("= %s is down", id)
		}
	}

	return c.out.String()
}

func newCluster(t *testing.T) *cluster {
	t.Helper()

	return &cluster{
		t: t, delay: time.Millisecond, nodes: map[election.NodeID]*member{}, cuts: map[[2]election.NodeID]bool{},
		holders: map[election.Term]election.NodeID{},
		base: election.Config{
			Hash: "a", Lease: time.Second, DriftPermille: 10, RestartGrace: 5 * time.Second,
			FlapWindow: time.Minute,
		},
	}
}

// option applies an option of the case line.
func (c *cluster) option(key, value string) {
	c.t.Helper()
	switch key {
	case "lease":
		c.base.Lease = parseTime(c.t, value)
	case "delay":
		c.delay = parseTime(c.t, value)
	case "grace":
		c.base.RestartGrace = parseTime(c.t, value)
	case "flaps":
		c.base.FlapLimit = parseNumber(c.t, value)
	case "hash":
		c.base.Hash = value
	case "seldom": // fewer renewals while they are answered, as by default; else losses would shift the times of a case
		c.seldom = true
	case "saves": // each takes this time
		c.saveTime = parseTime(c.t, value)
	default:
		c.t.Fatalf("unknown option %q", key)
	}
}

// add adds a new node.
func (c *cluster) add(id election.NodeID) {
	c.t.Helper()
	config := c.base.DefaultTimes()
	config.Self = id
	if !c.seldom {
		config.AnsweredEvery = config.RenewEvery
	}
	if err := config.Validate(); err != nil {
		c.t.Fatal(err)
	}
	c.nodes[id] = &member{id: id, config: config, stand: election.Readiness{Qualified: true, Up: true}, saveTime: c.saveTime}
	c.order = append(c.order, id)
}

// form starts all nodes with a record of the table's voters and waits for a master that has received
// messages of all.
func (c *cluster) form(first election.NodeID) {
	c.t.Helper()
	c.quiet = true
	record := election.Record{Version: 1}
	disks := map[election.NodeID]election.VoterID{}
	for _, node := range c.base.Nodes {
		disks[node.ID] = c.newVoter()
		if node.Vote {
			record.Voters = append(record.Voters, election.Voter{ID: disks[node.ID], Node: node.ID, Votes: 1})
		}
	}
	for _, id := range c.order {
		c.nodes[id].disk = &election.State{Voter: disks[id], Cluster: 1, Record: record}
		if id != first && first != "" {
			c.nodes[id].stand.Qualified = false
		}
	}
	for _, id := range c.order {
		c.start(c.nodes[id], true)
	}
	end := c.now + 10*time.Second
	c.run(end, func() bool { return c.master() != "" })
	for _, id := range c.order {
		n := c.nodes[id]
		n.stand.Qualified = true
		c.step(n, election.ReadinessChanged{Readiness: n.stand})
	}
	c.run(c.now+3*c.base.Lease/2, nil)
	c.quiet = false
	c.say("  %7s %s", fmt.Sprintf("%.3f", c.now.Seconds()), c.summary())
}

// master returns the node that acts as master, or "".
func (c *cluster) master() election.NodeID {
	for _, id := range c.order {
		if c.nodes[id].machine != nil && c.acts(c.nodes[id]) {
			return id
		}
	}

	return ""
}

// summary lists the roles of all nodes.
func (c *cluster) summary() string {
	var words []string
	for _, id := range c.order {
		n := c.nodes[id]
		switch {
		case n.machine == nil:
			words = append(words, string(id)+" down")
		case c.acts(n):
			words = append(words, fmt.Sprintf("%s master@%d", id, n.machine.Lease().Term))
		default:
			words = append(words, fmt.Sprintf("%s %v", id, n.machine.View().Role))
		}
	}

	return strings.Join(words, ", ")
}

func (c *cluster) line(line string) {
	c.t.Helper()
	plain, named := arguments(line)
	command, words := plain[0], plain[1:]
	switch command {
	case "form":
		first := election.NodeID("")
		if len(words) > 0 {
			first = election.NodeID(words[0])
		}
		c.form(first)
	case "run":
		c.run(c.now+parseTime(c.t, words[0]), nil)
	case "skip": // run without output
		c.quiet = true
		c.run(c.now+parseTime(c.t, words[0]), nil)
		c.quiet = false
		c.say("  %7s %s", fmt.Sprintf("%.3f", c.now.Seconds()), c.summary())
	case "elect": // run until a node is master
		c.run(c.now+parseTime(c.t, words[0]), func() bool { return c.master() != "" })
	case "loud":
		c.loud = true
	case "soft":
		c.loud = false
	case "cut", "heal":
		c.link(words, command == "cut")
	case "keep", "deliver", "again", "lose":
		c.post(command, words)
	case "message":
		c.message(named)
	default:
		if len(words) == 0 {
			c.t.Fatalf("unknown command %q", line)
		}
		for _, id := range words {
			n := c.nodes[election.NodeID(id)]
			if n == nil {
				c.t.Fatalf("no node %q", id)
			}
			c.nodeLine(command, n, named)
		}
	}
}

// nodeLine executes a command for one node.
func (c *cluster) nodeLine(command string, n *member, named map[string]string) {
	c.t.Helper()
	switch command {
	case "boot", "start": // the node, or only its agent
		if named["disk"] == "lost" {
			n.disk = nil
		}
		n.dateWrong = named["date"] == "wrong" // the time of day was set back
		c.start(n, command == "boot")
	case "kill": // only the agent
		n.machine, n.restAt, n.knewMaster = nil, 0, n.machine != nil && n.machine.View().Master != ""
	case "power": // the whole node
		n.machine, n.restAt, n.record, n.serving, n.acted = nil, 0, election.Lease{}, false, false
	case "pause":
		n.paused = true
	case "wake":
		c.wakeUp(n)
	case "clock":
		n.rate = parseNumber(c.t, named["fast"])
	case "manual":
		n.manual = true
	case "fail":
		n.failing = parseNumber(c.t, named["writes"])
	case "describe":
		c.say("  %s", strings.ReplaceAll(strings.TrimSpace(n.machine.Describe()), "\n", "\n  "))
	case "why":
		view := n.machine.View()
		c.say("  %s quorate=%t votes=%t dropped=%d stale=%d: %s", n.id, view.Quorate, view.MayVote, view.Dropped, view.Stale, view.Why)
	default:
		c.eventLine(command, n, named)
	}
}

// wakeUp resumes a paused process. It receives the waiting messages first, then a tick.
func (c *cluster) wakeUp(n *member) {
	waiting := n.inbox
	n.paused, n.inbox = false, nil
	for _, m := range waiting {
		c.step(n, election.Received{Message: m})
	}
	c.step(n, election.Ticked{})
}

// eventLine executes a command that is an event of the node.
func (c *cluster) eventLine(command string, n *member, named map[string]string) {
	c.t.Helper()
	switch command {
	case "tick":
		c.step(n, election.Ticked{})
	case "acted":
		n.acted = true
		c.step(n, election.DemoteStarted{})
	case "serving":
		n.serving = true
		c.step(n, election.ServingChanged{Serving: true})
	case "rest":
		n.serving = false
		c.step(n, election.ServingChanged{})
	case "release":
		if named["still"] != "serving" {
			n.serving = false
			c.step(n, election.ServingChanged{})
		}
		c.step(n, election.ReleaseRequested{To: election.NodeID(named["to"])})
	case "plan":
		c.step(n, election.RestartRequested{})
	case "leave":
		n.left = true
		c.step(n, election.LeaveRequested{})
	case "join":
		n.left = false
		c.step(n, election.JoinRequested{})
	case "standing":
		n.stand = election.Readiness{Qualified: named["qualified"] != "no", Up: named["up"] != "no"}
		if faults := named["faults"]; faults != "" {
			n.stand.Faults = uint8(parseNumber(c.t, faults))
		}
		if n.machine == nil {
			return // the node reports it when it starts
		}
		c.step(n, election.ReadinessChanged{Readiness: n.stand, Yielding: named["yielding"] == "yes", Leaving: named["leaving"] == "yes"})
	case "progress":
		c.step(n, election.ProgressChanged{Progress: election.Progress{Started: true, Reached: int16(parseNumber(c.t, named["reached"])), Complete: named["complete"] == "yes", Ready: named["ready"] == "yes"}})
	case "reset":
		c.step(n, election.ResetRequested{Leap: c.leap()})
	case "fenced":
		var nodes []election.NodeID
		for node := range strings.SplitSeq(named["node"], ",") {
			nodes = append(nodes, election.NodeID(node))
		}
		c.step(n, election.FencingConfirmed{Nodes: nodes, Leap: c.leap()})
	case "forget":
		c.step(n, election.ForgetRequested{Voter: c.newVoter(), Cluster: election.ClusterID(c.voters)})
	case "remove":
		c.step(n, election.RemovalRequested{Nodes: []election.NodeID{election.NodeID(named["node"])}})
	case "configure":
		c.configure(n, named)
	default:
		c.registerLine(command, n, named)
	}
}

// configure replaces the table, the lease or the hash of a node, and creates nodes that are new in the table.
func (c *cluster) configure(n *member, named map[string]string) {
	c.t.Helper()
	if text, given := named["nodes"]; given {
		c.replaceTable(n, text)
	}
	if lease, given := named["lease"]; given {
		n.config.Lease = parseTime(c.t, lease)
		n.config = n.config.DefaultTimes()
	}
	if hash, given := named["hash"]; given {
		n.config.Hash = hash
	}
	if n.machine != nil {
		c.step(n, election.Configured{Config: n.config})
	}
}

// replaceTable replaces the table of a node.
func (c *cluster) replaceTable(n *member, text string) {
	c.t.Helper()
	c.base.Nodes = nil
	for word := range strings.SplitSeq(text, ",") {
		c.base.Nodes = append(c.base.Nodes, parseNode(word))
	}
	for _, node := range c.base.Nodes {
		if c.nodes[node.ID] == nil {
			c.add(node.ID)
		}
	}
	n.config.Nodes = c.base.Nodes
	if n.disk != nil { // the agent also keeps voters that a shorter table omits
		for _, voter := range n.disk.Record.Voters {
			if !slices.ContainsFunc(n.config.Nodes, func(node election.Node) bool { return node.ID == voter.Node }) {
				n.config.Nodes = append(slices.Clip(n.config.Nodes), election.Node{ID: voter.Node, Vote: true})
			}
		}
	}
	n.config.Hash = fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text))) // the hash includes the table
	c.base.Hash = n.config.Hash
	for _, other := range c.nodes {
		if other.machine == nil && other.disk == nil {
			other.config.Hash = c.base.Hash // its first configuration
		}
	}
}

// link disconnects or reconnects nodes: "n1" from all, "n1>n2" in one direction, "n1-n2" in both.
func (c *cluster) link(words []string, cut bool) {
	if len(words) == 0 {
		clear(c.cuts)
	}
	for _, word := range words {
		if from, to, way := strings.Cut(word, ">"); way {
			c.cuts[[2]election.NodeID{election.NodeID(from), election.NodeID(to)}] = cut

			continue
		}
		a, b, one := strings.Cut(word, "-")
		for _, id := range c.order {
			if string(id) != a && (!one || string(id) == b) {
				c.cuts[[2]election.NodeID{id, election.NodeID(a)}], c.cuts[[2]election.NodeID{election.NodeID(a), id}] = cut, cut
			}
		}
	}
}

// post holds messages back: "keep KIND FROM>TO" begins, "deliver" delivers them and ends it, "again"
// delivers copies, "lose" drops them. With a sender it applies only to that one's messages.
func (c *cluster) post(command string, words []string) {
	if command == "keep" {
		f := filter{kind: words[0]}
		if f.kind == "any" {
			f.kind = ""
		}
		if len(words) > 1 {
			from, to, _ := strings.Cut(words[1], ">")
			f.from, f.to = election.NodeID(from), election.NodeID(to)
		}
		c.keep = append(c.keep, f)

		return
	}
	only := filter{}
	if len(words) > 0 {
		only.from = election.NodeID(words[0])
	}
	count := 0
	var left []sentMessage
	for _, p := range c.kept {
		if !only.fits(p.message) {
			left = append(left, p)

			continue
		}
		count++
		if command != "lose" {
			c.say("  %7s %s hears what %s said: %s", fmt.Sprintf("%.3f", c.now.Seconds()), p.message.To, p.message.From, messageText(p.message))
			c.deliver(p.message)
		}
	}
	if command != "again" {
		c.kept, c.keep = left, nil
	}
	if count == 0 {
		c.say("!! nothing is kept")
	}
}

// message sends a forged message.
func (c *cluster) message(named map[string]string) {
	c.t.Helper()
	number := func(key string) uint64 {
		if named[key] == "" {
			return 0
		}
		var value uint64
		if _, err := fmt.Sscan(named[key], &value); err != nil {
			c.t.Fatal(err)
		}

		return value
	}
	m := election.Message{
		Kind: parseKind(c.t, named["kind"]), From: election.NodeID(named["from"]), To: election.NodeID(named["to"]),
		Term: election.Term(number("term")), Round: election.Round(number("round")), Released: election.Term(number("released")),
		Hash: c.base.Hash, Readiness: election.Readiness{Qualified: true, Up: true}, Target: election.NodeID(named["target"]),
		Serial: number("serial"), MasterTerm: election.Term(number("master")),
	}
	m.Record = election.RecordNumber{Term: max(m.Term, m.MasterTerm), Version: 1}
	if n := c.nodes[m.From]; n != nil && n.disk != nil {
		m.Voter, m.Cluster = n.disk.Voter, n.disk.Cluster
		for _, voter := range n.disk.Record.Voters {
			m.Votes = append(m.Votes, election.VoteShare{ID: voter.ID, Votes: uint8(voter.Votes)})
		}
	}
	if lease := named["lease"]; lease != "" {
		m.Lease = parseTime(c.t, lease)
	}
	if hash := named["hash"]; hash != "" {
		m.Hash = hash
	}
	for range int(number("changes")) {
		m.MasterChanges = append(m.MasterChanges, -time.Hour)
	}
	c.deliver(m)
}
