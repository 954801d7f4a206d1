package keepalived

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const noFile = "%s has no file, but can become master; eligible = false prevents that"

var (
	namePattern    = regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,62}$`)
	notNamePattern = regexp.MustCompile(`[^\w.-]+`)
)

// safeName makes a name of cssc from any text.
func safeName(text, fallback string) string {
	const maxLength = 50
	text = strings.Trim(notNamePattern.ReplaceAllString(text, "-"), "_.-")

	return cmp.Or(text[:min(len(text), maxLength)], fallback)
}

func (t *translation) eligibleNodes() []string {
	return lists.Convert[string](config.NamesOf(t.base.Config.EligibleNodes()))
}

// hasMachine reports whether a file belongs to the node with this name.
func (t *translation) hasMachine(name string) bool {
	return slices.ContainsFunc(t.machines, func(m *machine) bool { return m.name == name })
}

// nameMachines finds the node of each file. The name of a machine may stay empty.
func (t *translation) nameMachines() error {
	for _, m := range t.machines {
		if !m.isNamed && t.base.Exists() {
			m.name = t.recognize(m)
			m.isNamed = m.name != ""
		}
	}
	free := lists.Without(t.eligibleNodes(), t.hasMachine)
	for i, m := range t.machines {
		switch {
		case !m.isNamed && len(free) == 1:
			m.name = free[0]
			m.isNamed = true
			free = nil
		case !m.isNamed:
		case !namePattern.MatchString(m.name), t.base.Exists() && !slices.Contains(t.eligibleNodes(), m.name):
			return m.Errorf("%.80q is not a node that can be master; name the file's node, as in NODE=%s", m.name, m.File)
		case slices.ContainsFunc(t.machines[:i], func(other *machine) bool { return other.name == m.name }):
			return m.Errorf("a second file for the node %s; give one for each node, as in NODE=%s", m.name, m.File)
		}
	}

	return nil
}

// recognize returns the node of the cluster that a file belongs to, or "".
func (t *translation) recognize(m *machine) string {
	source := t.addressOf(m)
	names := []string{shortName(filepath.Base(m.File)), filepath.Base(filepath.Dir(m.File))}
	if t.hasOwnID(m) {
		names = append(names, m.routerID)
	}
	for _, node := range t.base.Config.Nodes {
		if host, _, _ := net.SplitHostPort(node.Address); source != "" && host == source {
			return string(node.Name)
		}
	}
	for _, node := range t.eligibleNodes() {
		if slices.Contains(names, node) || slices.Contains(names, shortName(node)) {
			return node
		}
	}
	if local := string(t.base.Config.Local.Node); len(t.machines) == 1 || m.File == DefaultFile {
		if slices.Contains(t.eligibleNodes(), local) {
			return local
		}
	}

	return ""
}

// hasOwnID reports whether router_id may be the name of the host. LVS_DEVEL is that of keepalived's samples.
func (t *translation) hasOwnID(m *machine) bool {
	return namePattern.MatchString(m.routerID) && m.routerID != "LVS_DEVEL" &&
		!slices.ContainsFunc(t.machines, func(other *machine) bool { return other != m && other.routerID == m.routerID })
}

// peers returns the addresses of the nodes on the network of the first router.
func (t *translation) peers() (all []string) {
	for _, i := range t.routers[0].all {
		all = lists.AppendNew(all, append([]string{i.source}, i.peers...)...)
	}

	return lists.Except(all, "")
}

// addressOf returns the source address of a machine, or else the only peer that it does not name itself, or "".
func (t *translation) addressOf(m *machine) string {
	i := t.routers[0].on(m)
	if i == nil {
		return ""
	}
	rest := slices.DeleteFunc(t.peers(), func(ip string) bool { return slices.Contains(i.peers, ip) })
	if i.source == "" && len(rest) == 1 && len(i.peers) > 0 {
		return rest[0]
	}

	return i.source
}

// noteNodeIn notes a line that names a node, if its file is the only one. The other nodes' files hardly have the same line.
func (t *translation) noteNodeIn(at importer.Place, text string) {
	if len(t.machines) > 1 {
		return
	}
	names := t.peers()
	for _, node := range t.base.Config.Nodes {
		if host, _, _ := net.SplitHostPort(node.Address); node.Eligible {
			names = append(names, host, string(node.Name))
		}
	}
	if m := t.machines[0]; m.isNamed {
		names = append(names, m.name, shortName(m.name))
	}
	for _, name := range names {
		if name != "" && regexp.MustCompile(`(^|[\s=@\[]|://)`+regexp.QuoteMeta(name)+`($|[\s:/\]])`).MatchString(text) {
			t.Lostf(at, "%s is one node, but all nodes now get this line; write localhost, or give the files of all nodes", name)

			return
		}
	}
}

func (t *translation) writeNodes() {
	if t.base.Exists() {
		t.nodes = t.eligibleNodes()
		t.compareOrder()

		return
	}
	nodes := []importer.Node(nil)
	peers := t.peers()
	lead := t.lead()
	for n, m := range t.machines {
		if !m.isNamed && t.hasOwnID(m) && !t.hasMachine(m.routerID) {
			m.name = m.routerID
		}
		nodes = append(nodes, importer.Node{Name: m.name, Comment: "from " + m.File})
		if ip := t.addressOf(m); slices.Contains(peers, ip) {
			nodes[n].Address = ip
			peers = lists.Except(peers, ip)
		}
	}
	if len(t.machines) == 1 || !slices.ContainsFunc(nodes, func(n importer.Node) bool { return n.Address == "" }) {
		for _, peer := range peers {
			nodes = append(nodes, importer.Node{Address: peer})
		}
	}
	if len(nodes) == 1 {
		nodes = append(nodes, importer.Node{})
	}
	own := nodes[:len(t.machines)]
	if len(t.machines) == 1 {
		if !lead.startsAsMaster && lead.priority <= defaultPriority {
			nodes[0], nodes[1] = nodes[1], nodes[0]
			own = nodes[1:2]
		}
		t.Todof(lead.at("priority"), "one file does not show the other nodes' priorities: check the order of the [[node]] entries")
	} else {
		t.Samef(lead.at("priority"), "the [[node]] entries are in the order of the priorities")
	}
	t.fillIn(nodes)
	for n, m := range t.machines {
		m.name = own[n].Name
	}
	t.Cluster(safeName(lead.name, "keepalived"), nodes)
	t.nodeCount = len(nodes)
	t.nodes = lists.Map(nodes, func(node importer.Node) string { return node.Name })
}

// fillIn gives the nodes placeholders for what the files do not reveal.
func (t *translation) fillIn(nodes []importer.Node) {
	var names, unknown []string
	for n := range nodes {
		node := &nodes[n]
		for number := n + 1; node.Name == ""; number++ {
			name := fmt.Sprintf("node%d", number)
			if !slices.ContainsFunc(nodes, func(other importer.Node) bool { return other.Name == name }) {
				node.Name = name
			}
		}
		if node.Address == "" {
			node.Address = fmt.Sprintf("fill-in-%d.invalid", n+1)
			unknown = append(unknown, node.Name)
		}
		if !slices.ContainsFunc(t.machines, func(m *machine) bool { return m.isNamed && m.name == node.Name }) {
			names = append(names, node.Name)
		}
	}
	if len(names) > 0 {
		t.Todof(importer.Place{}, "the files reveal no host names: correct the guesses %s", strings.Join(names, ", "))
	}
	if len(unknown) > 0 {
		t.Todof(importer.Place{}, "fill in the addresses of the nodes %s", strings.Join(unknown, ", "))
	}
	t.Todof(importer.Place{},
		"this machine is in no cluster: after cssc init and cssc join, import again to get its nodes and key")
}

// compareOrder notes whether the cluster prefers the same nodes as the priorities do.
func (t *translation) compareOrder() {
	lead := t.lead()
	nodes := t.eligibleNodes()
	at := lead.at("priority")
	kind := importer.Differs
	if lead.preempts() {
		kind = importer.Lost
	}
	if len(t.machines) == 1 {
		if m := t.machines[0]; lead.startsAsMaster && m.isNamed && m.name != nodes[0] {
			t.Notef(kind, lead.at("state"), "%s starts as master, but the cluster prefers %s: reorder the [[node]] entries", m.name, nodes[0])
		} else {
			t.Differsf(at, "the order of the nodes (%s) replaces the priorities; give the files of all nodes to compare them",
				strings.Join(nodes, ", "))
		}

		return
	}
	if slices.ContainsFunc(t.machines, func(m *machine) bool { return !m.isNamed }) {
		t.Differsf(at, "the order of the nodes (%s) replaces the priorities; write NODE=FILE to compare them",
			strings.Join(nodes, ", "))

		return
	}
	for _, node := range nodes {
		isNoted := slices.ContainsFunc(t.absent, func(s Source) bool { return s.Node == node })
		if !isNoted && !t.hasMachine(node) {
			t.Differsf(importer.Place{}, noFile, node)
		}
	}
	for n, better := range lead.all {
		for _, worse := range lead.all[n+1:] {
			if better.healthy(0) > worse.healthy(0) && slices.Index(nodes, better.machine.name) > slices.Index(nodes, worse.machine.name) {
				t.reorder(kind, better, worse)

				return
			}
		}
	}
	t.Samef(at, "the order of the nodes agrees with the priorities")
}

// reorder puts the nodes in the order of the priorities, or notes with a kind that it cannot.
func (t *translation) reorder(kind importer.Kind, better, worse *instance) {
	order := lists.Map(t.machines, func(m *machine) string { return m.name })
	if t.OrderNodes(order) {
		t.Samef(better.at("priority"), "the nodes are now in the order of the priorities: %s", strings.Join(order, ", "))

		return
	}
	t.Notef(kind, better.at("priority"), "the priorities prefer %s to %s, and the cluster the opposite: reorder the [[node]] entries",
		better.machine.name, worse.machine.name)
}

func (t *translation) writeMastership(hasMinorChecks bool) {
	lead := t.lead()
	at := lead.at("preempt_delay", "nopreempt", "preempt", "priority")
	returns := lead.failback() > 0
	switch delay := lead.failback(); {
	case returns:
		if t.Group != "" || t.set(at, "failback", delay) {
			t.Differsf(at, "preemption: the role returns to the preferred node after %s, unless an operator has moved it; "+
				"clients then wait briefly, because the address is removed before it is added", delay)
		}
	case t.Group == "" && t.base.Config.Levels.Recovery.Failback > 0:
		t.Differsf(at, "keepalived does not preempt here, but the cluster has failback")
	default:
		t.Samef(at, "no preemption: the role stays where it is when a node returns")
	}
	if nodes := t.eligibleNodes(); t.Group == "" && len(t.machines) == 1 && len(nodes) > 0 && t.machines[0].name != nodes[0] {
		t.Differsf(at, "preemption is taken from this file, but that of %s decides it; give the files of all nodes", nodes[0])
	}
	for _, r := range t.routers {
		if r.isVice && (!r.preempts() || !returns) {
			t.Differsf(r.Place, "the addresses of instance %s go to whichever node is vice, regardless of preemption", r.name)
		} else if r.preempts() != lead.preempts() {
			t.Differsf(r.Place, "instance %s gets the preemption of %s", r.name, lead.name)
		}
	}
	if hasMinorChecks && lead.preemptDelay > 0 {
		t.Differsf(at, "a minor check fails over at once, while a weight waits for preempt_delay; raise its fall to wait")
	}
	if (returns || hasMinorChecks) && t.set(at, "flap_limit", 0) {
		t.Samef(at, "flap_limit = 0: cssc fails over as often as a fault comes and goes; remove the key to limit that")
	}
	lease := cmp.Or(t.base.Config.Mastership.Lease, 2*time.Second)
	kind := importer.Usual
	if lease > 3*lead.advert {
		kind = importer.Differs
	}
	t.Notef(kind, lead.at("advert_int"), "a lost master is replaced after about one lease (%s) instead of three adverts (%s)",
		lease, 3*lead.advert)
	t.Notef(importer.Usual, importer.Place{}, "after a boot of all nodes, clients wait longer than under keepalived if the machines are busy")
}

func (t *translation) set(at importer.Place, key string, value any) bool {
	err := t.Set("mastership", importer.F(key, value))
	if err != nil {
		t.Differsf(at, "%s is not set to %v: %v", key, value, err)
	}

	return err == nil
}

func (t *translation) writeQuorum() {
	voters := t.nodeCount + lists.Count(t.base.Config.Nodes, func(node config.Node) bool { return node.Vote })
	switch nowhere := (importer.Place{}); {
	case voters > 2 || t.base.Config.Witness != config.Witness{}:
		t.Differsf(nowhere, "a master needs a majority of the voters, while keepalived serves as long as one node runs")
	case voters < 2:
		t.Todof(nowhere, "the cluster has one voter: add the other nodes with cssc node add")
	case t.base.Config.Mastership.TwoNode == config.TwoNodeFence:
		t.Differsf(nowhere, "a node takes over only after it has powered the other one off")
	case !t.hasMasterAddress || t.Set("mastership", importer.F("two_node", config.TwoNodeAvailable)) != nil:
		t.Lostf(nowhere, `these two nodes cannot have two_node = "available", so a lost master is not replaced; `+
			"add a third voter: cssc witness add")
	default:
		t.Samef(nowhere, `two_node = "available": one node serves alone, and both take the address if the clients' network `+
			"separates them; a witness prevents that")
	}
}
