package pacemaker

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// failbackDelay keeps a node that has just booted from taking the role at once.
const failbackDelay = 10 * time.Second

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// readProperties reads the options of the cluster and the defaults, and returns the cluster's name.
func (t *translation) readProperties(cib *element) string {
	name := "cluster"
	t.isSymmetric = true
	t.isFencingOn = true
	for _, section := range cib.each("crm_config") {
		pairs := t.settings(section, "cluster_property_set")
		if namePattern.MatchString(pairs.peek("cluster-name")) && !t.Base.Exists() {
			name = pairs.take("cluster-name")
		}
		for _, key := range []string{"symmetric-cluster", "fencing-enabled", "stonith-enabled"} {
			if pairs[key] != nil {
				t.notef(importer.Same, pairs[key], "%s applies to the translation of nodes and fence devices", key)
			}
		}
		t.isSymmetric = !isFalse(pairs.take("symmetric-cluster"))
		t.isFencingOn = !isFalse(pairs.take("fencing-enabled", "stonith-enabled"))
		t.hasWatchdog = isTrue(pairs.peek("have-watchdog"))
		t.hasACLs = isTrue(pairs.peek("enable-acl"))
		t.hasUtilization = cmp.Or(pairs.peek("placement-strategy"), "default") != "default"
		t.fencingTimeout = pairs.take("fencing-timeout", "stonith-timeout")
		t.defaultTimeout = pairs.take("default-action-timeout")
		t.defaults.stickiness = score(pairs.take("default-resource-stickiness"))
		t.explain(pairs, explainProperty)
	}
	for _, section := range cib.each("rsc_defaults") {
		t.defaults = t.readMeta(section, t.defaults)
	}
	for _, section := range cib.each("op_defaults") {
		pairs := t.settings(section, "meta_attributes")
		t.defaultTimeout = cmp.Or(pairs.take("timeout"), t.defaultTimeout)
		t.explain(pairs, explainOperation)
	}

	return name
}

func explainProperty(name, value string) (importer.Kind, string) {
	switch name = strings.Replace(name, "stonith", "fencing", 1); {
	case isAmong(name, "dc-version cluster-infrastructure last-lrm-refresh expected-quorum-votes"):
		return importer.Same, "Pacemaker's own record needs no translation"
	case name == "cluster-name":
		return importer.Usual, "the cluster has the name in [cluster]"
	case isAmong(name, "have-watchdog fencing-watchdog-timeout") && !isFalse(value):
		return importer.Lost, insteadOfSBD
	case isAmong(name, "have-watchdog fencing-watchdog-timeout maintenance-mode stop-all-resources enable-acl shutdown-lock") &&
		isFalse(value),
		name == "no-quorum-policy" && value == "stop", name == "placement-strategy" && value == "default",
		name == "node-health-strategy" && value == "none", isAmong(name, "start-failure-is-fatal is-managed-default") && isTrue(value):
		return importer.Same, "cssc always behaves so"
	case name == "no-quorum-policy":
		return importer.Differs, "of three voters or more, a master without the majority stops its services; of two, it continues"
	case isAmong(name, "maintenance-mode stop-all-resources"):
		return importer.Differs, "cssc starts and manages the services; to suspend that, run: cssc pause"
	case name == "fencing-action":
		return importer.Differs, "a fenced node is powered off, and on again after the takeover unless [fencing] has power_on = false"
	case name == "start-failure-is-fatal":
		return importer.Differs, "a start that fails causes a failover if another node would serve better"
	case isAmong(name, "batch-limit cluster-delay cluster-ipc-limit cluster-recheck-interval concurrent-fencing dc-deadtime election-timeout "+
		"fencing-max-attempts fence-reaction fencing-reaction join-finalization-timeout join-integration-timeout load-threshold "+
		"migration-limit node-action-limit node-pending-timeout pe-error-series-max pe-input-series-max pe-warn-series-max "+
		"priority-fencing-delay shutdown-escalation startup-fencing stop-orphan-actions stop-orphan-resources stop-removed-resources "+
		"cancel-removed-actions remove-after-stop transition-delay enable-startup-probes default-resource-failure-stickiness"),
		strings.HasPrefix(name, "crmd-"):
		return importer.Usual, "this tunes Pacemaker itself, and cssc needs no such setting"
	case name == "placement-strategy":
		return importer.Lost, "the master runs everything, so each node needs the capacity for that"
	case strings.HasPrefix(name, "node-health-"):
		return importer.Lost, "judge a node by a [[check]] without a unit"
	default:
		return "", ""
	}
}

func (t *translation) readNodes(cib *element) {
	for _, node := range cib.below("nodes", "node") {
		switch name, kind := node.get("uname"), node.get("type"); {
		case !isAmong(cmp.Or(kind, "member"), "member normal"):
			t.settlef(importer.Lost, node, "node %.80s: %s", name, insteadOfRemote)
		case !namePattern.MatchString(name):
			t.settlef(importer.Lost, node, "node %.80q: want a name of letters, digits, '.', '_' and '-'", name)
		case slices.Contains(t.nodes, name):
			t.settlef(importer.Fault, node, "node %s is listed twice", name)
		default:
			t.nodes = append(t.nodes, name)
			t.compareNode(node, name)
			t.explain(t.settings(node, "instance_attributes"), explainNodeAttribute)
		}
	}
}

func (t *translation) compareNode(node *element, name string) {
	switch own, isKnown := t.nodeName(name); {
	case !t.Base.Exists():
		t.notef(importer.Todo, node, "node %s: the CIB has no addresses, so its name stands for one; compare with corosync.conf", name)
	case isKnown:
		t.notef(importer.Same, node, "node %s is node %s of this cluster", name, own)
	default:
		t.notef(importer.Lost, node, "node %[1]s is not in this cluster; add it: cssc node add %[1]s=ADDRESS", name)
	}
}

// nodeName returns the name that cssc has for a node of the CIB. One of the two may lack the domain.
func (t *translation) nodeName(name string) (string, bool) {
	if !t.Base.Exists() {
		return name, slices.Contains(t.nodes, name)
	}
	for _, node := range t.Base.Config.Nodes {
		if own := string(node.Name); own == name || strings.HasPrefix(name, own+".") || strings.HasPrefix(own, name+".") {
			return own, true
		}
	}

	return "", false
}

func explainNodeAttribute(name, value string) (importer.Kind, string) {
	switch {
	case !isAmong(name, "standby maintenance"):
		return importer.Differs, "cssc has no node attributes; rules and agents that read this one do not find it"
	case isTrue(value):
		return importer.Todo, "this node can become master; to prevent that, run there: cssc lock"
	default:
		return importer.Same, "the node is in service"
	}
}

// preferredNodes returns the nodes in the order of their scores for the master's primitives, and those scores.
func (t *translation) preferredNodes() (order []string, scores map[string]int) {
	scores = map[string]int{}
	adopted := lists.Filter(t.primitives, func(p *primitive) bool { return p.isAdopted })
	for _, p := range slices.Concat(t.running(roleMaster), adopted) {
		for _, node := range t.nodes {
			scores[node] = addScores(scores[node], p.scores[node])
			if !t.mayRun(p, node) {
				scores[node] = -infinity
			}
		}
	}
	order = slices.Clone(t.nodes)
	slices.SortStableFunc(order, func(a, b string) int { return cmp.Compare(scores[b], scores[a]) })

	return order, scores
}

func addScores(a, b int) int {
	if min(a, b) == -infinity {
		return -infinity
	}

	return min(max(a+b, -infinity), infinity)
}

// writeNodes writes the nodes in order of preference, or compares that order with the cluster's.
func (t *translation) writeNodes(cib *element, cluster string) {
	order, scores := t.preferredNodes()
	var nodes []importer.Node
	for _, name := range order {
		nodes = append(nodes, importer.Node{Name: name, Address: name, IsVotingOnly: scores[name] < 0 && scores[order[0]] >= 0})
	}
	t.builder.Cluster(cluster, nodes)
	if len(order) == 0 && !t.Base.Exists() {
		t.notef(importer.Todo, cib, "the CIB lists no nodes, so this is a cluster of one; run cssc init first, and import again")
	}
	var eligible []string
	for _, node := range t.Base.Config.Nodes {
		i := slices.IndexFunc(nodes, func(n importer.Node) bool { own, _ := t.nodeName(n.Name); return own == string(node.Name) })
		switch {
		case !node.Eligible:
		case i >= 0 && nodes[i].IsVotingOnly:
			t.notef(importer.Lost, cib, "Pacemaker keeps the services off %s, which can be master here; set eligible = false for it", node.Name)
		case i < 0 && len(nodes) > 0:
			t.notef(importer.Todo, cib, "%s is not in the CIB, and can be master; install the services there, or set eligible = false", node.Name)
		default:
			eligible = append(eligible, string(node.Name))
		}
	}
	if len(order) < 2 || scores[order[0]] == scores[order[1]] || scores[order[1]] < 0 {
		return
	}
	if own, _ := t.nodeName(order[0]); len(eligible) > 0 && eligible[0] != own {
		t.notef(importer.Todo, cib, "Pacemaker prefers %s, and this cluster %s; reorder the [[node]] entries", order[0], eligible[0])

		return
	}
	if t.leads(order, scores, 0) && t.set(cib, "mastership", importer.F("failback", failbackDelay)) {
		t.noteFailback(cib, order, scores)
	}
}

// leads reports whether the lead of a node over the next one outweighs the stickiness.
func (t *translation) leads(order []string, scores map[string]int, i int) bool {
	stickiness := 0
	for _, p := range t.running(roleMaster) {
		stickiness = addScores(stickiness, p.stickiness)
	}

	return scores[order[i]]-scores[order[i+1]] > stickiness
}

func (t *translation) noteFailback(e *element, order []string, scores map[string]int) {
	t.notef(importer.Differs, e, "the services return to %s, as its score exceeds their stickiness, but only once it was healthy for %s",
		order[0], failbackDelay)
	if len(order) > 2 && scores[order[2]] >= 0 && !t.leads(order, scores, 1) {
		t.notef(importer.Differs, e, "without %s, they also move to whichever of %s comes first in the node table, which interrupts "+
			"clients once more; to avoid that, remove failback", order[0], strings.Join(order[1:], ", "))
	}
}

// set sets a key of a table, or reports it as lost.
func (t *translation) set(e *element, table string, field importer.Field) bool {
	err := t.builder.Set(table, field)
	if err != nil {
		t.notef(importer.Lost, e, "%s.%s is not set to %v: %v", table, field.Key, field.Value, err)
	}

	return err == nil
}

// writeMastership chooses the evidence on which a node takes over.
func (t *translation) writeMastership(cib *element) {
	voters := len(t.nodes)
	hasWitness := false
	if base := t.Base.Config; t.Base.Exists() {
		voters = lists.Count(base.Nodes, func(n config.Node) bool { return n.Vote })
		hasWitness = base.Witness.Name != ""
	}
	running := t.running(roleMaster)
	disk := slices.IndexFunc(running, (*primitive).mayShareDisk)
	if (disk >= 0 || t.hasFenceDevices) && voters > 1 && t.set(cib, "mastership", importer.F("require_stopped", true)) {
		switch {
		case t.isFullyFenced:
			t.notef(importer.Same, cib, "a new master starts only after the last one has stopped or was fenced: require_stopped = true")
		case disk >= 0 && t.Base.Config.Mastership.Watchdog == "":
			t.notef(importer.Lost, running[disk].element, "%s may use a shared disk, so require_stopped is set, and a lost master needs "+
				"an operator; for an automatic takeover, add a [[fence]] entry for each node, or a watchdog", running[disk].id)
		case disk < 0:
			t.notef(importer.Differs, cib, "require_stopped is set, so the loss of a master without a [[fence]] entry needs an operator")
		}
	}
	if voters == 2 && !hasWitness && cmp.Or(t.Base.Config.Mastership.TwoNode, config.TwoNodeHold) == config.TwoNodeHold {
		t.writeTwoNode(cib, running)
	}
}

func (t *translation) writeTwoNode(cib *element, running []*primitive) {
	hasAddress := slices.ContainsFunc(running, func(p *primitive) bool { return p.kind == kindAddress })
	// What is left out, such as a replicated database, may have data too.
	data := slices.IndexFunc(t.primitives, (*primitive).mayHoldData)
	switch {
	case t.isFullyFenced:
		if t.set(cib, "mastership", importer.F("two_node", config.TwoNodeFence)) {
			t.notef(importer.Usual, cib, `two_node = "fence": only the vice fences, so the nodes never race`)
		}
	case !t.isFencingOn && hasAddress && data < 0 && t.builder.Set("mastership", importer.F("two_node", config.TwoNodeAvailable)) == nil:
		t.notef(importer.Differs, cib, `two_node = "available": as under Pacemaker without fencing, a split network can have two masters, `+
			"but only while the master's address does not answer; if the services have data, add a witness instead")
	case !t.isFencingOn && hasAddress && data < 0 && t.hasGroups:
		t.builder.RefuseGroupsf("of two nodes without a witness, each group needs an address")
	case t.isAdopting:
		t.needsWitness = true
	case len(running) > 0 && data >= 0:
		t.notef(importer.Lost, cib, "%.80s may hold data, so of two nodes without fence devices, none takes over by itself; "+
			"add a witness: cssc witness add", t.primitives[data].id)
	case len(running) > 0:
		t.notef(importer.Lost, cib, "of two nodes without fence devices, none takes over by itself; add a witness: cssc witness add")
	}
}
