package pacemaker

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// operand is one side of a constraint.
type operand struct {
	members []*primitive
	// state is the role of a colocation or the action of an order, in lower case.
	state string
}

func (t *translation) readConstraints(cib *element) {
	for _, e := range cib.below("constraints", "rsc_order", "rsc_colocation", "rsc_location", "rsc_ticket") {
		switch e.name {
		case "rsc_order":
			t.readOrder(e)
		case "rsc_colocation":
			t.readColocation(e)
		case "rsc_location":
			t.readLocation(e)
		default:
			for _, p := range t.subjects(e) {
				t.omitf(importer.Lost, p, "it needs a ticket, without which it could run at two sites")
			}
			t.settlef(importer.Lost, e, "cssc has no tickets; join the sites in one cluster, with a witness at a third one")
		}
	}
}

// resolve returns the primitives for which an ID stands.
func (t *translation) resolve(e *element, id string) []*primitive {
	members, isKnown := t.byID[id]
	if !isKnown {
		t.notef(importer.Fault, e, "%.80q is not a resource, so this has no effect on it", id)
	}

	return members
}

// subjects returns the primitives of a location or a ticket.
func (t *translation) subjects(e *element) []*primitive {
	var members []*primitive
	if e.has("rsc") {
		members = slices.Clone(t.resolve(e, e.get("rsc")))
	}
	for _, reference := range e.below("resource_set", "resource_ref") {
		members = lists.AppendNew(members, t.resolve(reference, reference.get("id"))...)
	}
	if !e.has("rsc-pattern") {
		return members
	}
	text, isInverted := strings.CutPrefix(e.get("rsc-pattern"), "!")
	pattern, err := regexp.CompilePOSIX(text)
	if err != nil {
		t.notef(importer.Lost, e, "rsc-pattern is not understood; name the resources instead")

		return nil
	}
	for _, top := range t.topLevel {
		if pattern.MatchString(top) != isInverted {
			members = lists.AppendNew(members, t.byID[top]...)
		}
	}

	return members
}

// relate calls link for each pair of operands that the resource sets of a constraint relate, the earlier one first.
func (t *translation) relate(e *element, stateKey, state string, link func(a, b operand, isOneSet bool)) {
	var previous operand
	for _, set := range e.each("resource_set") {
		whole := operand{state: strings.ToLower(cmp.Or(set.get(stateKey), state))}
		last := whole
		for _, reference := range set.each("resource_ref") {
			next := operand{t.resolve(reference, reference.get("id")), whole.state}
			if !isFalse(set.get("sequential")) {
				link(last, next, true)
			}
			last = next
			whole.members = lists.AppendNew(whole.members, next.members...)
		}
		if isFalse(set.get("require-all")) {
			t.notef(importer.Differs, set, "require-all: cssc waits for all members of the set")
		}
		link(previous, whole, false)
		previous = whole
	}
}

func (t *translation) readOrder(e *element) {
	isMandatory := cmp.Or(e.get("kind"), "Mandatory") == "Mandatory" && e.get("score") != "0"
	e.get("score")
	kind := importer.Same
	text := "becomes the order of the entries and their levels"
	if isFalse(e.get("symmetrical")) || !isMandatory {
		kind = importer.Differs
		text = "always holds, and in reverse for stops"
	}
	if isFalse(e.get("require-all")) {
		kind = importer.Differs
		text = "waits for the instance on the same node"
	}
	var ordered [][2]operand
	link := func(first, then operand, _ bool) {
		switch isStop := func(o operand) bool { return isAmong(o.state, "stop demote") }; {
		case isStop(first) && isStop(then):
			first, then = then, first
		case isStop(first) || isStop(then):
			kind = importer.Lost
			text = "orders a start and a stop; cssc stops all services of the last master before it starts any"

			return
		}
		ordered = append(ordered, [2]operand{first, then})
		for _, p := range then.members {
			p.after = lists.AppendNew(p.after, first.members...)
			if isMandatory {
				p.needs = lists.AppendNew(p.needs, first.members...)
			}
		}
	}
	if e.has("first") {
		action := cmp.Or(e.get("first-action"), "start")
		link(operand{t.resolve(e, e.get("first")), action}, operand{t.resolve(e, e.get("then")), cmp.Or(e.get("then-action"), action)}, false)
	}
	t.relate(e, "action", "start", link)
	t.constraintNotes = append(t.constraintNotes, constraintNote{e, kind, text, ordered})
}

func (t *translation) readColocation(e *element) {
	weight := score(e.get("score"))
	kind := importer.Same
	text := "holds, because the resources have one role"
	switch {
	case weight == 0:
		t.settlef(importer.Fault, e, "%.80s has the score 0, and so no effect", e.get("id"))

		return
	case weight < 0:
		kind = importer.Differs
		text = "keeps resources apart; cssc can do that only for one group on the master and one on the vice"
	case weight < infinity:
		kind = importer.Differs
		text = "is only a preference, but the resources always run together"
	}
	if isFalse(e.get("influence")) {
		kind = importer.Differs
		text = "has no influence, but under cssc a failure of either resource causes a failover"
	}
	link := func(dependent, primary operand) {
		for _, p := range dependent.members {
			for _, other := range primary.members {
				p.colocate(other, primary.state, weight)
			}
		}
	}
	if e.has("rsc") {
		link(operand{t.resolve(e, e.get("rsc")), e.get("rsc-role")},
			operand{t.resolve(e, e.get("with-rsc")), strings.ToLower(e.get("with-rsc-role"))})
	}
	// In a set, each member follows the one before it. Among sets, each follows the one after it.
	t.relate(e, "role", "", func(a, b operand, isOneSet bool) {
		if isOneSet {
			a, b = b, a
		}
		link(a, b)
	})
	t.constraintNotes = append(t.constraintNotes, constraintNote{e, kind, text, nil})
}

// colocate records that the primitive follows or avoids another one in a role.
func (p *primitive) colocate(other *primitive, role string, weight int) {
	isPromoted := isAmong(role, "master promoted")
	isReplica := isAmong(role, "slave unpromoted")
	switch {
	case other.isPromotable && (isReplica && weight > 0 || isPromoted && weight < 0):
		p.followsReplica = true
	case weight < 0:
		p.avoids = lists.AppendNew(p.avoids, other)
		other.avoids = lists.AppendNew(other.avoids, p)
	case (p.clone == nil || p.isPromotable) && (other.clone == nil || isPromoted):
		p.join(other)
	case weight == infinity && (p.kind == kindService || p.kind == kindResource) && !p.isPromotable && (!other.isPromotable || isPromoted):
		p.hosts = lists.AppendNew(p.hosts, other)
	}
	if weight == infinity {
		p.needs = lists.AppendNew(p.needs, other)
		other.isRequired = true
	}
}

// constraintNote is the finding about a constraint, which holds only if its resources are translated.
type constraintNote struct {
	element *element
	kind    importer.Kind
	text    string
	// ordered has the pairs of an order constraint, the earlier operand first.
	ordered [][2]operand
}

// spansRoles reports whether one operand would have to wait for another node.
func spansRoles(pair [2]operand) bool {
	return slices.ContainsFunc(pair[0].members, func(first *primitive) bool {
		return first.role != roleAll && slices.ContainsFunc(pair[1].members, func(then *primitive) bool { return then.role != first.role })
	})
}

func (t *translation) reportConstraints() {
	for _, note := range t.constraintNotes {
		e := note.element
		ids := []string{e.get("rsc"), e.get("with-rsc"), e.get("first"), e.get("then")}
		for _, reference := range e.below("resource_set", "resource_ref") {
			ids = append(ids, reference.get("id"))
		}
		hasOmitted := func(id string) bool {
			return slices.ContainsFunc(t.byID[id], func(p *primitive) bool { return p.isOmitted && !p.isAdopted })
		}
		if i := slices.IndexFunc(ids, hasOmitted); i >= 0 && note.kind != importer.Lost {
			note.kind = importer.Differs
			note.text = "does not apply to what is left out of " + ids[i]
		} else if note.kind != importer.Lost && slices.ContainsFunc(note.ordered, spansRoles) {
			note.kind = importer.Differs
			note.text = "does not hold between resources with different roles"
		}
		t.notef(note.kind, e, "%.80s %.200s", e.get("id"), note.text)
	}
}

func (t *translation) readLocation(e *element) {
	members := t.subjects(e)
	id := e.get("id")
	e.get("resource-discovery") // cssc probes on every eligible node
	if strings.HasPrefix(id, "cli-") {
		t.settlef(importer.Fault, e, "%.80s is left over from a move by hand, and is ignored; remove it with: pcs resource clear", id)

		return
	}
	if len(members) > 0 && !slices.ContainsFunc(members, func(p *primitive) bool { return p.kind != kindFence }) {
		t.settlef(importer.Usual, e, "%.80s places a fence device; in cssc every other eligible node can use it", id)

		return
	}
	if role := strings.ToLower(e.get("role")); isAmong(role, "slave unpromoted") {
		t.settlef(importer.Lost, e, "%.80s places replicas, which cssc runs on every eligible node", id)

		return
	}
	if e.has("node") {
		t.prefer(e, members, e.get("node"), true, score(e.get("score")))
	}
	for _, rule := range e.each("rule") {
		t.readRule(rule, members)
	}
}

// prefer adds a score for a node, or for all others.
func (t *translation) prefer(e *element, members []*primitive, node string, isEqual bool, weight int) {
	if len(t.nodes) > 0 && !slices.Contains(t.nodes, node) && isEqual {
		t.settlef(importer.Fault, e, "%.80q is not a cluster node, so this has no effect", node)

		return
	}
	for _, p := range members {
		for _, name := range t.nodes {
			if (name == node) == isEqual {
				p.scores[name] = addScores(p.scores[name], weight)
			}
		}
	}
	switch {
	case slices.ContainsFunc(members, func(p *primitive) bool { return p.role == roleAll && !p.isOmitted }) && weight < 0:
		t.settlef(importer.Differs, e, "%.80s: a clone runs on every eligible node", e.get("id"))
	case len(t.nodes) == 0:
		t.settlef(importer.Lost, e, "%.80s: the CIB lists no nodes; order the [[node]] entries by preference", e.get("id"))
	default:
		t.settlef(importer.Differs, e, "%.80s counts for all services of the master: for the order of the nodes, and which are eligible",
			e.get("id"))
	}
}

// readRule translates a rule that names one node, or that only reads the results of checks.
func (t *translation) readRule(rule *element, members []*primitive) {
	weight := score(rule.get("score"))
	var checks []*primitive
	isKnown := len(rule.children) > 0
	for _, e := range rule.children {
		attribute := e.get("attribute")
		operation := e.get("operation")
		if len(rule.children) == 1 && attribute == "#uname" && isAmong(operation, "eq ne") && rule.has("score") {
			t.prefer(rule, members, e.get("value"), operation == "eq", weight)

			return
		}
		i := slices.IndexFunc(t.primitives, func(p *primitive) bool { return p.kind == kindCheck && p.attribute() == attribute })
		isFailure := isAmong(operation, "not_defined lt lte") || operation == "eq" && e.get("value") == "0" ||
			operation == "ne" && e.get("value") != "0"
		if isKnown = isKnown && i >= 0 && isFailure == (weight < 0); isKnown {
			checks = append(checks, t.primitives[i])
		}
	}
	if !isKnown {
		t.settlef(importer.Lost, rule, "the rule %.80s is not translated; order the [[node]] entries by preference, judge a node by a "+
			"[[check]], or run cssc switchover from a timer", rule.get("id"))

		return
	}
	for _, p := range checks {
		p.readers = append(p.readers, members...)
		p.isPreferred = true
		p.isRequired = p.isRequired || weight == -infinity
	}
	t.settlef(importer.Differs, rule, "the rule %.80s becomes a [[check]]; if that fails on every node, the services keep running",
		rule.get("id"))
}
