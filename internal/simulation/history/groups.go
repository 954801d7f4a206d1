package history

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// With the setting group, a cluster has two sides. One has app, with its check and its address, and the service that with_app names.
// The other has web and all other entries. The value of group names the side that is the [[group]]. Without it, that of app is empty.

// Group is the name of the [[group]].
const Group = "g"

// AppAddress is that of app's side. With dns_address, DNSAddress goes wherever dns is a service of the master. Both need address.
const (
	AppAddress = "192.0.2.103"
	DNSAddress = "192.0.2.104"
)

// HasGroup reports whether the cluster may have a [[group]] at some time.
func (h History) HasGroup() bool { return strings.Contains(h.String(), " group=") }

// SideOf returns "web" or "app" for a group.
func (s Settings) SideOf(group string) string {
	if (s["group"] == "web") == (group == Group) {
		return "web"
	}

	return "app"
}

// Of returns the settings of a cluster that has only the entries of one group.
func (s Settings) Of(group string) Settings {
	if s == nil {
		return nil
	}
	if s.SideOf(group) == "web" {
		if s.HasSharedDisk() { // cssc must infer it
			s = s.With("require_stopped=yes")
		}

		return s.With("app=", s["with_app"]+"=")
	}
	own := s.With(strings.Fields("web=none app= dns= db= address= vice_address= resource= web_check= wrong_check= node_check= script= " +
		"stand_in= ping= routing= hook= adapter= checkpoints= old_tool= store= cache= front= flush= stats=")...)
	if s.Has("group") {
		own = own.With("app="+s["app"], s["with_app"]+"="+s[s["with_app"]])
	}
	if s.Has("address") && slices.ContainsFunc(Services(), func(service string) bool { return own.Role(service) != "" }) {
		own["address"] = "app"
	}

	return own
}

// SwitchesPower reports whether the loader refuses a group beside these settings.
func (s Settings) SwitchesPower() bool {
	return s.HasFenceDevices() || s.Has("watchdog") || s.Has("self_fence")
}

// addEntries adds what belongs to one group.
func (d *document) addEntries(group string) {
	own := &document{settings: d.settings.Of(group)}
	own.addServices()
	own.addAdapter()
	own.addOptional()
	own.addSet("app", "[[check]]\nname = \"app\"\nunit = \"app.service\"\nhttp = \"http://localhost:8080/\"")
	if own.settings.Has("address") && own.settings["dns"] == "master" {
		own.addSet("dns_address", "[[address]]\nip = \""+DNSAddress+"/24\"\ninterface = \"eth0\"")
	}
	for line := range strings.Lines(own.String()) {
		d.add("%s", strings.TrimSpace(line))
		if group != "" && strings.HasPrefix(line, "[") {
			d.add("group = %q", group)
		}
	}
}

func (d *document) addGroup() {
	if !d.settings.Has("group") {
		return
	}
	d.add("[[group]]\nname = %q", Group)
	if d.settings.IsEligible(d.settings["prefer"]) {
		d.addSet("prefer", `prefer = "$"`)
	}
	d.addEntries(Group)
}

// groupKinds are the steps on the side of app. The percentage is that of the histories with a group.
func groupKinds() []kind {
	const app, side = " unit=app", " side=app"

	return []kind{
		{"switchover", 50, anyNode + side + " -|-|to=vice|to=n1" + forcibly},
		{"crash", 30, nodeOrAll + app},
		{"fail", 40, nodeOrAll + app + lasting},
		{"hang", 10, anyNode + app},
		{"missing", 8, anyNode + app + lasting},
		{"slow-stop", 12, nodeOrAll + app + " takes=3s|takes=90s"},
		{"slow-start", 8, nodeOrAll + app + " takes=3s|takes=25s"},
		{"stuck", 10, anyNode + app + lasting},
		{"service-restart", 10, anyNode + app + " on=master"},
		{"service-stop", 10, anyNode + app},
		{"power-cut", 20, "master" + side + lasting},
		{"os-reboot", 10, "master" + side},
		{"lock", 15, "master" + side + forcibly},
		{"shutdown", 10, "master" + side + powerModes + forcibly},
		{"apply", 15, anyNode + " prefer=n1|prefer=n2|app=|app=master"},
	}
}

func otherSide(s Settings) string {
	if s.Has("with_app") {
		return "with_app="
	}

	return "with_app=dns"
}

// moveByHand returns an edit that the reload refuses, and the boot that loads it.
func (d dice) moveByHand(s Settings) []Step {
	nodes := d.pick("n1|n2|all")
	restart := d.step(kind{name: "os-reboot", pattern: nodes}, s)
	restart.After = time.Second

	return []Step{d.step(kind{name: "edit", pattern: nodes + " " + otherSide(s)}, s), restart}
}

// moveService returns the two changes that give dns the other side, after one that tries it at once. A node may miss them.
func (d dice) moveService(s Settings) []Step {
	to := otherSide(s)

	return []Step{
		d.step(kind{name: d.pick("power-cut|isolate|stop-agent|kill-agent"), pattern: anyNode + " for=1s|for=8s|for=25s"}, s),
		d.step(kind{name: "apply", pattern: anyNode + " " + to}, s),
		d.step(kind{name: "apply", pattern: anyNode + " dns="}, s),
		d.step(kind{name: "apply", pattern: anyNode + " dns=master " + to}, s),
	}[d.IntN(3):]
}

// mix inserts steps at random places, and keeps their order.
func (d dice) mix(steps []Step, more ...Step) []Step {
	at := 0
	for i, step := range more {
		at += d.IntN((len(steps)-at)/(len(more)-i) + 1)
		steps = slices.Insert(steps, at, step)
		at = at + 1
	}

	return steps
}

// withGroup gives a group to a fifth of the clusters that can have one. It has dice of its own.
func withGroup(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 8)), focus: "none"}
	if !d.chance(20) || h.Settings.SwitchesPower() {
		return h
	}
	s := h.Settings.With("group=app", "app=master", d.pick("prefer=n2|prefer=n2|prefer=n3|prefer="))
	enabled := slices.DeleteFunc(groupKinds(), func(k kind) bool { return !d.chance(k.percent) })
	for range min(len(enabled)*2, d.IntN(5)) {
		h.Steps = d.mix(h.Steps, d.step(enabled[d.IntN(len(enabled))], s))
	}
	if s.Has("db") && d.chance(40) {
		s = s.With("with_app=db")
	} else if d.chance(30) {
		s = s.With("dns=master", "dns_address=yes", d.pick("with_app=dns|with_app="))
		if d.chance(25) {
			h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.moveByHand(s)...)
		} else {
			h.Steps = d.mix(h.Steps, d.moveService(s)...)
		}
	}
	apply := func(change string) Step { return d.step(kind{name: "apply", pattern: anyNode + " " + change}, s) }
	switch {
	case d.chance(35) && !s.Has("old_tool") && !s.Has("stand_in"):
		s = s.With("group=web", d.pick("app=master|app=master|app="))
	case d.chance(30):
		s = s.With("group=")
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)/3+1), apply("group=app"))
	case d.chance(40):
		h.Steps = d.mix(h.Steps, []Step{apply("group="), apply("group=app")}[:1+d.IntN(2)]...)
	}
	h.Settings = s

	return h
}
