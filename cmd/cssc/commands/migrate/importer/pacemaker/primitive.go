package pacemaker

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// maxPrimitives bounds the time of a translation, which checks the whole configuration after each entry.
const maxPrimitives = 400

const (
	roleMaster = "master"
	roleVice   = "vice"
	roleAll    = "all"
)

// What to do about the things that cssc does not have.
const (
	insteadOfSBD = "SBD is not supported; set watchdog and require_stopped in [mastership], which takes three voters, or add a [[fence]] entry"

	insteadOfRemote    = "cssc has no remote or guest nodes; add the machine with cssc node add, or run its services outside the cluster"
	insteadOfPromotion = "cssc promotes no agents; run the server with role all, promote it by a unit of the master, and use cssc insync"
	insteadOfClone     = `cssc clones no storage or database agents; use a mount or a service unit in a [[service]] with role = "all"`
	insteadOfUnique    = "a node runs one instance of a resource; add a [[resource]] or a [[service]] for each instance"
	insteadOfAttribute = "this agent works only with Pacemaker; judge a node by a [[check]], and report by an [[alert]]"
	insteadOfIPVS      = "cssc does not program IPVS; run keepalived with only its virtual_server blocks, or HAProxy, as a [[service]]"
	insteadOfDLM       = "DLM and cluster file systems need Corosync; mount ext4 or XFS on the master alone, with require_stopped"
)

const (
	// storageAgents manage storage, or a database whose instances Pacemaker coordinates.
	storageAgents = "Filesystem LVM LVM-activate Raid1 mdraid ZFS crypt vdo-vol iscsi sfex sg_persist mpathpersist scsi2reservation " +
		"EvmsSCC Evmsd CTDB drbd mysql mariadb galera pgsql pgsqlms redis db2 oracle oraasm SAPInstance rabbitmq-cluster rabbitmq-server-ha"
	// attributeAgents are cloned in order to report to Pacemaker.
	attributeAgents = "ClusterMon NodeUtilization SysInfo azure-events azure-events-az lxd-info machine-info openstack-info ovsmonitor " +
		"storage-mon"
)

// kind says which entry a primitive becomes.
type kind int

const (
	kindResource kind = iota
	kindService
	kindAddress
	kindCheck
	kindFence
)

// inherited is what a primitive gets from its defaults, group and clone.
type inherited struct {
	isStopped, isPromotable, isUnique bool
	stickiness                        int
	// cloneMax is the meta attribute clone-max, or "".
	cloneMax string
	// clone is the clone or bundle around the primitive, or nil.
	clone *element
}

// primitive is one resource of the CIB.
type primitive struct {
	inherited

	element *element
	// agent is class:provider:type or class:type, and name is its last part.
	id, class, agent, name string
	kind                   kind
	parameters             settings
	role                   string
	// isOmitted means that a finding has said why there is no entry.
	isOmitted bool
	// isAdopted means that cssc-drbd or cssc-postgresql provides it at level 0 instead.
	isAdopted bool
	// after start before this one. It cannot run without those in needs.
	after, needs []*primitive
	// leader is another primitive that runs on the same node, or nil; see group.
	leader *primitive
	// hosts confine a clone to the nodes on which they run.
	hosts []*primitive
	// avoids must run on other nodes.
	avoids []*primitive
	// followsReplica means that it runs beside an instance that is not promoted.
	followsReplica bool
	// scores are the preferences for nodes.
	scores map[string]int
	// level is the level of the entry, or defaultLevel.
	level int
	// isRequired and isPreferred say how rules use the result of a check.
	isRequired, isPreferred bool
	// readers are the primitives that those rules place.
	readers []*primitive
	// home is the [[group]] of its entry.
	home string
}

func (t *translation) readResources(cib *element) error {
	for _, section := range cib.each("resources") {
		for _, template := range section.each("template") {
			t.settlef(importer.Same, template, "the template %.80s is part of each primitive that uses it", template.get("id"))
		}
		t.readMembers(section, t.defaults)
	}
	if len(t.primitives) > maxPrimitives {
		return t.place(t.primitives[maxPrimitives].element).Errorf("the CIB has more than %d primitives", maxPrimitives)
	}
	for _, tag := range cib.below("tags", "tag") {
		var members []*primitive
		for _, reference := range tag.each("obj_ref") {
			members = lists.AppendNew(members, t.byID[reference.get("id")]...)
		}
		t.byID[tag.get("id")] = members
		t.notef(importer.Same, tag, "the tag %.80s stands for its members in constraints", tag.get("id"))
	}

	return nil
}

// readMembers reads the resources in an element, and returns their primitives.
func (t *translation) readMembers(parent *element, from inherited) []*primitive {
	var all []*primitive
	for _, e := range parent.each("primitive", "group", "clone", "master", "bundle") {
		if len(t.primitives) > maxPrimitives {
			break
		}
		var members []*primitive
		switch own := from; e.name {
		case "primitive":
			members = []*primitive{t.readPrimitive(e, own)}
		case "group":
			members = t.readMembers(e, t.readMeta(e, own))
			t.chain(e, members)
		case "bundle":
			members = []*primitive{{element: e, id: e.get("id"), clone: e, scores: map[string]int{}}}
			t.primitives = append(t.primitives, members...)
			t.omitf(importer.Lost, members[0], "cssc has no bundles; run the container by a systemd unit, and add that as a [[service]]")
		default:
			own.clone = e
			own.isPromotable = e.name == "master"
			members = t.readMembers(e, t.readMeta(e, own))
		}
		if parent.name == "resources" {
			t.topLevel = append(t.topLevel, e.get("id"))
		}
		t.byID[e.get("id")] = members
		all = append(all, members...)
	}

	return all
}

// chain lets the members of a group run together, each after the one before it.
func (t *translation) chain(group *element, members []*primitive) {
	for i := 1; i < len(members); i++ {
		members[i].join(members[i-1])
		members[i].after = append(members[i].after, members[i-1])
		members[i].needs = append(members[i].needs, members[i-1])
	}
	t.notef(importer.Same, group, "the members of the group %.80s have one role, and start in their order", group.get("id"))
}

// readMeta reads the meta attributes of a resource or of the defaults.
func (t *translation) readMeta(e *element, own inherited) inherited {
	pairs := t.settings(e, "meta_attributes")
	if role := pairs.take("target-role"); role != "" {
		own.isStopped = strings.EqualFold(role, "stopped")
	}
	own.isPromotable = isTrue(pairs.take("promotable")) || own.isPromotable
	own.isUnique = isTrue(pairs.peek("globally-unique")) || score(pairs.peek("clone-node-max")) > 1 || own.isUnique
	own.cloneMax = cmp.Or(pairs.peek("clone-max"), own.cloneMax)
	if text := pairs.peek("resource-stickiness"); text != "" {
		own.stickiness = score(text)
	}
	t.explain(pairs, explainMeta)

	return own
}

func explainMeta(name, value string) (importer.Kind, string) {
	switch {
	case name == "resource-stickiness":
		return importer.Same, "the services stay on their node, unless a preference outweighs this"
	case name == "migration-threshold" && value == "1", isAmong(name, "is-managed interleave ordered collocated critical") && isTrue(value),
		isAmong(name, "maintenance globally-unique allow-migrate notify") && isFalse(value),
		name == "clone-node-max" && value == "1":
		return importer.Same, "cssc always behaves so"
	case isAmong(name, "migration-threshold failure-timeout"):
		return importer.Differs, "the first failure causes a failover to a healthier node; flap_limit and flap_window limit that"
	case isAmong(name, "is-managed maintenance"):
		return importer.Differs, "cssc starts and manages it; to suspend that for the whole cluster, run: cssc pause"
	case isAmong(name, "resource-failure-stickiness restart-type"):
		return importer.Usual, "the first failure causes a failover to a healthier node, or restarts the unit"
	case name == "description":
		return importer.Same, "it has no effect, and is not copied"
	case isAmong(name, "interleave ordered collocated priority requires multiple-active record-pending"):
		return importer.Differs, "cssc starts the entries of a node by level, and stops what runs without its role"
	case isAmong(name, "clone-max clone-min"):
		return importer.Differs, "a clone runs on every eligible node"
	case isAmong(name, "promoted-max promoted-node-max master-max master-node-max notify"):
		return importer.Differs, "cssc neither promotes nor notifies agents"
	case isAmong(name, "globally-unique clone-node-max"):
		return importer.Lost, "a node runs one instance; add a [[service]] for each instance of a template unit"
	case name == "critical":
		return importer.Lost, `its failure causes a failover; to prevent that, add a [[component]] for its unit with on_failure = "continue"`
	case name == "allow-migrate":
		return importer.Lost, "cssc has no live migration, and stops the resource before it starts elsewhere"
	case strings.HasPrefix(name, "remote-"):
		return importer.Lost, insteadOfRemote
	default:
		return "", ""
	}
}

func (t *translation) readPrimitive(e *element, from inherited) *primitive {
	p := &primitive{element: e, id: e.get("id"), class: e.get("class"), name: e.get("type"), role: roleMaster, scores: map[string]int{}}
	p.inherited = t.readMeta(e, from)
	p.parameters = t.settings(e, "instance_attributes")
	p.agent = strings.Replace(p.class+":"+e.get("provider")+":"+p.name, "::", ":", 1)
	switch {
	case p.class == "stonith":
		p.kind = kindFence
	case p.class != "ocf":
		p.kind = kindService
	case isAmong(p.agent, "ocf:heartbeat:IPaddr ocf:heartbeat:IPaddr2 ocf:heartbeat:IPv6addr"):
		p.kind = kindAddress
	case isAmong(p.agent, "ocf:pacemaker:ping ocf:pacemaker:pingd ocf:heartbeat:pingd ocf:heartbeat:ethmonitor"):
		p.kind = kindCheck
	}
	if p.clone != nil {
		p.role = roleAll
	}
	t.primitives = append(t.primitives, p)
	if e.template != "" {
		t.byID[e.template] = append(t.byID[e.template], p)
	}
	if reason := p.obstacle(); reason != "" {
		t.omitf(importer.Lost, p, "%s", reason)
	} else if p.isStopped {
		t.omitf(importer.Differs, p, "it is disabled by its target-role; enable it, and import again")
	}

	return p
}

// obstacle says why cssc cannot run the primitive and what to do instead, or returns "".
func (p *primitive) obstacle() string {
	switch hasRule := func(e *element) bool { return e.name == "instance_attributes" && e.contains("rule") }; {
	case p.isDRBD(), p.isPostgreSQL():
		return "" // see recognizeAdoptions
	case p.isPromotable:
		return insteadOfPromotion
	case !isAmong(p.class, "ocf systemd service lsb stonith"):
		return "cssc runs only systemd units and OCF agents; write a unit for it, or a [[check]] with a command"
	case slices.ContainsFunc(p.element.children, hasRule):
		return "its parameters depend on a rule, and cssc has none; choose values that suit every node at all times"
	case p.class == "ocf" && isAmong(p.name, "controld o2cb clvm clvmd lvmlockd"), isAmong(p.parameters.peek("fstype"), "gfs2 ocfs2"),
		isAmong(p.parameters.peek("vg_access_mode"), "lvmlockd clvmd"):
		return insteadOfDLM
	case p.agent == "ocf:pacemaker:remote":
		return insteadOfRemote
	case strings.HasPrefix(p.agent, "ocf:pacemaker:") && p.kind == kindResource && p.name != "Dummy":
		return insteadOfAttribute
	case p.clone != nil:
		return p.cloneObstacle()
	default:
		return ""
	}
}

// cloneObstacle is obstacle for what only matters in a clone.
func (p *primitive) cloneObstacle() string {
	switch {
	case p.kind == kindAddress:
		return "an address is on one node; put a load balancer such as HAProxy behind it"
	case p.kind != kindResource:
		return ""
	case p.isUnique:
		return insteadOfUnique
	case isAmong(p.name, storageAgents):
		return insteadOfClone
	case isAmong(p.name, attributeAgents):
		return insteadOfAttribute
	default:
		return ""
	}
}

// omitf leaves a primitive out, and says why.
func (t *translation) omitf(kind importer.Kind, p *primitive, format string, args ...any) {
	if !p.isOmitted {
		p.isOmitted = true
		t.settlef(kind, p.element, "%.80q (%.80s) is left out: "+format, append([]any{p.id, cmp.Or(p.agent, p.element.name)}, args...)...)
	}
}

// running returns the translated primitives of a role that cssc starts.
func (t *translation) running(role string) []*primitive {
	return lists.Without(t.primitives, func(p *primitive) bool {
		return p.isOmitted || p.role != role || p.kind == kindCheck || p.kind == kindFence
	})
}

// mayHoldData reports whether two masters could damage the primitive's data. As in the configuration, a unit counts as stateless, and so
// does a clone that runs on all nodes anyway, or is disabled.
func (p *primitive) mayHoldData() bool {
	runsEverywhere := p.role == roleAll && (!p.isOmitted || p.isStopped)

	return p.isPromotable || p.kind == kindResource && !runsEverywhere && config.Resource{Agent: p.agent}.MayHoldData()
}

// mayShareDisk reports whether two nodes could write to the primitive's storage.
func (p *primitive) mayShareDisk() bool {
	if p.kind != kindResource || p.name != "Filesystem" {
		return p.kind == kindResource && isAmong(p.name, "LVM LVM-activate Raid1 mdraid ZFS")
	}
	device := p.parameters.peek("device")
	options := strings.Split(p.parameters.peek("options"), ",")

	return !slices.Contains(options, "bind") && !slices.Contains(options, "rbind") && !strings.HasPrefix(device, "//") &&
		!isAmong(p.parameters.peek("fstype"), "nfs nfs4 cifs smbfs ceph glusterfs tmpfs")
}
