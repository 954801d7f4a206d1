package pacemaker

import (
	"cmp"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

// operations are the times of a primitive. A time is 0 if the CIB has none.
type operations struct {
	start, stop, monitor, interval time.Duration
	depth                          int
}

func (t *translation) readOperations(p *primitive) operations {
	var times operations
	seen := map[string]bool{}
	for _, op := range p.element.below("operations", "op") {
		// An operation has its settings as attributes, or as pairs.
		pairs := t.settings(op, "meta_attributes")
		for _, a := range op.attributes {
			if !isAmong(a.name, "id name description") {
				pair := &element{name: "nvpair", line: op.line, attributes: []attribute{{name: "name", value: a.name}, {name: "value", value: a.value}}}
				pairs[a.name] = pair
				op.children = append(op.children, pair)
				op.get(a.name)
			}
		}
		name := op.get("name")
		timeout := t.time(op, cmp.Or(pairs.take("timeout"), t.defaultTimeout))
		interval := t.time(op, pairs.take("interval"))
		switch {
		case isFalse(pairs.take("enabled")):
			t.settlef(importer.Differs, op, "this %.40s of %.80s is disabled, but cssc always starts, monitors and stops", name, p.id)
		case !isAmong(name, "start stop monitor"):
			t.settlef(importer.Same, op, "%.40s of %.80s is not needed to start, monitor or stop it", name, p.id)
		case pairs.peek("role") == "Stopped":
			t.settlef(importer.Differs, op, "cssc looks for %.80s on the other nodes at its own intervals", p.id)
		case seen[name] || name == "monitor" && interval == 0:
			t.settlef(importer.Differs, op, "only one %s of %.80s counts; for a monitor, the first one with an interval", name, p.id)
		default:
			seen[name] = true
			switch name {
			case "start":
				times.start = timeout
			case "stop":
				times.stop = timeout
			default:
				times.monitor = timeout
				times.interval = interval
				parameters := t.settings(op, "instance_attributes")
				times.depth = score(parameters.take("OCF_CHECK_LEVEL"))
				t.explain(parameters, explainOperation)
			}
			t.explain(pairs, explainOperation)
		}
	}
	if !seen["start"] {
		times.start = t.time(p.element, t.defaultTimeout)
	}
	if !seen["stop"] {
		times.stop = t.time(p.element, t.defaultTimeout)
	}
	if !seen["monitor"] && p.kind != kindFence {
		t.notef(importer.Differs, p.element, "%.80s has no monitor, but cssc notices when it fails", p.id)
	}

	return times
}

// time reads a time, and rounds it up to the second, which is the shortest that cssc takes.
func (t *translation) time(e *element, text string) time.Duration {
	value, isValid := duration(text)
	if !isValid && text != "" {
		t.notef(importer.Fault, e, "%.40q is not a time, so the default applies", text)
	}

	return (value + time.Second - 1).Truncate(time.Second)
}

func explainOperation(name, value string) (importer.Kind, string) {
	switch {
	case name == "on-fail" && isAmong(value, "ignore block stop"):
		return importer.Differs, `cssc recovers from a failure, but no node takes over while a stop fails; see on_member_failure`
	case name == "on-fail":
		return importer.Differs, "a failure causes a failover or restarts the unit, and only a stop that fails leads to fencing"
	case name == "role" && value == "Started", name == "start-delay" && isAmong(value, "0 0s"):
		return importer.Same, "cssc always behaves so"
	case name == "depth":
		return importer.Same, "agents read only OCF_CHECK_LEVEL"
	case isAmong(name, "start-delay interval-origin record-pending requires"):
		return importer.Usual, "cssc runs an action as soon as it is due"
	default:
		return "", ""
	}
}
