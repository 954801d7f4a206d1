package agent

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// problems are the current problems by topic.
type problems map[string]string

func (p problems) set(topic, text string) { p[topic] = text }

func (p problems) clear(topic string) { delete(p, topic) }

// check sets the problem of a topic to err, or clears it if err is nil.
func (p problems) check(topic string, err error) {
	if err == nil {
		p.clear(topic)

		return
	}
	p.set(topic, err.Error())
}

// list returns the texts in the order of their topics.
func (p problems) list() []string {
	texts := make([]string, 0, len(p))
	for _, topic := range slices.Sorted(maps.Keys(p)) {
		texts = append(texts, p[topic])
	}

	return texts
}

// applyLock sets the problem of a locked node that could be master but for its lock.
func (p problems) applyLock(view *levels.View, roleAllowed bool) {
	if view.State == levels.StateJoining && !view.Qualified && roleAllowed {
		p.set("joining", "this node is locked and there is no master: init waits; to unlock: cssc unlock")
	} else {
		p.clear("joining")
	}
}

// maxNamedMembers is the number of failed members that have their own problem.
const maxNamedMembers = 5

// applyEnded sets the problems of the members that have failed, and of components that are not well.
func (p problems) applyEnded(view *levels.View) {
	for topic := range p {
		if strings.HasPrefix(topic, memberTopic) {
			p.clear(topic)
		}
	}
	var names []string
	for _, member := range view.EndedMembers {
		if member.Outcome != levels.OutcomeFailed || slices.Contains(names, member.Name()) {
			continue
		}
		names = append(names, member.Name())
		switch {
		case len(names) > maxNamedMembers:
		case member.Component != "":
			p.set(memberTopic+member.Component, member.FailureText())
		default:
			what := "failed after its start"
			if !member.Ended {
				what = "did not start"
			}
			p.set(memberTopic+member.Unit, fmt.Sprintf("%[1]s of %[2]s %[4]s: %[3]s; to find the cause: journalctl -b -u %[1]s; to start it again: cssc sync",
				member.Unit, member.Target, member.Reason, what))
		}
	}
	if view.GaveUp != nil {
		p.set(memberTopic, fmt.Sprintf("this node has given up the master role, because %s; fix the cause, then run: cssc sequence retry promote", view.GaveUp.Member().FailureText()))
	}
	if len(names) == 0 {
		p.clear(callSwitchover)
	}
	if more := len(names) - maxNamedMembers; more > 0 {
		p.set(memberTopic+"~", fmt.Sprintf("%d more units or components have failed; to list the units: cssc members", more))
	}
}

const memberTopic = "member: "

func (p problems) applyDigest(digest string, c *config.Config) {
	switch {
	case digest == "" || digest == c.Digest:
		p.clear("reload")
	case len(c.Nodes) > 1:
		p.set("reload", "the configuration files have changed; to use cssc.toml on all nodes: cssc apply /etc/cssc/cssc.toml; "+
			"if only [local] has changed: cssc reload")
	default:
		p.set("reload", "the configuration files have changed; to load them: cssc reload")
	}
}

// applyUnstartable reports the members that systemd cannot start. A masked unit is masked on purpose.
func (p problems) applyUnstartable(units map[string]string) {
	var list []string
	for _, unit := range slices.Sorted(maps.Keys(units)) {
		if reason := units[unit]; !strings.HasPrefix(reason, "it is masked") {
			list = append(list, unit+": "+reason)
		}
	}
	if len(list) == 0 {
		p.clear("unstartable")

		return
	}
	p.set("unstartable", "units of the levels cannot be started: "+strings.Join(list[:min(len(list), maxUnstartable)], "; "))
}

// applyReported sets a problem for each address whose unit reports one.
func (p problems) applyReported(texts map[string]string) {
	const topic = "reported by "
	for other := range p {
		if strings.HasPrefix(other, topic) {
			p.clear(other)
		}
	}
	for unit, text := range texts {
		p.set(topic+unit, unit+" reports: "+text)
	}
}

// maxUnstartable bounds the units that one problem names.
const maxUnstartable = 5
