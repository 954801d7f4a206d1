package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// choice is a key of the settings, with the percentage of the histories that set it.
type choice struct {
	key     string
	percent int
	// values are separated by "|". One that occurs twice is twice as likely.
	values string
}

func choices() []choice {
	return []choice{
		{"witness", 25, "n3|n3|n3|n2|n4|n5"},
		{"no_vote", 6, "n2|n3|n4|n5"},
		{"cold", 6, "yes"},
		{"keyring", 50, "yes"},
		{"lease", 60, "4s|4s|4s|4s|4s|3s|3s|10s|10s|1s|560ms"},
		{"restart_grace", 10, "0s|20s"},
		{"two_node", 45, "fence"},
		{"fence", 30, "yes"},
		{"power_on", 15, "false"},
		{"require_stopped", 30, "yes"},
		{"watchdog", 20, "yes"},
		{"self_fence", 15, "reboot"},
		{"stray", 8, "report"},
		{"failback", 15, "10s|40s"},
		{"flap_limit", 20, "0|1"},
		{"web", 30, "all"},
		{"dns", 40, "master|master|master|all|vice"},
		{"db", 35, "master"},
		{"stopped", 4, "web|web|dns|db"},
		{"address", 65, "yes|yes|list|two|split"},
		{"vice_address", 15, "yes|fallback"},
		{"resource", 25, "yes|yes|yes|all"},
		{"web_check", 45, "yes"},
		{"node_check", 30, "yes|yes|major|minor"},
		{"routing", 10, "yes"},
		{"hook", 10, "yes"},
		{"checkpoints", 12, "yes"},
		{"alert", 10, "yes"},
		{"wrong_check", 5, "yes"},
		{"on_member_failure", 8, "restart|report"},
		{"init_failure", 10, "retry|continue"},
		{"promote_failure", 8, "retry|hold|continue"},
		{"demote_failure", 8, "retry|hold|fence"},
	}
}

// kind is a kind of step, with the percentage of the histories in which it can occur.
type kind struct {
	name    string
	percent int
	// pattern has the node and the words of the step. Each is a list of alternatives as in choice; "-" stands for no word.
	pattern string
}

const (
	anyNode    = "master|master|master|master|vice|vice|vice|spare|NODE|NODE|NODE"
	nodeOrAll  = anyNode + "|all|all|all|all"
	otherNode  = "off|off|off|off|master|vice|spare|n1|n2|n3"
	anyUnit    = " UNIT"
	lasting    = " -|-|-|-|-|for=1s|for=3s|for=8s|for=25s|for=70s"
	remotely   = " -|-|on=master|on=vice|on=spare"
	forcibly   = " -|-|-|force"
	powerModes = " poweroff|poweroff|reboot|noboot"
)

func faultKinds() []kind {
	return []kind{
		{"power-cut", 45, anyNode + "|all" + lasting},
		{"boot", 35, "off|off|all"},
		{"os-reboot", 8, anyNode},
		{"freeze", 8, anyNode + " for=1s|for=3s|for=8s|for=25s|for=70s"},
		{"kill-agent", 10, nodeOrAll},
		{"restart-agent", 6, nodeOrAll},
		{"stop-agent", 6, anyNode + lasting},
		{"hang-agent", 5, anyNode},
		{"wipe", 18, anyNode},
		{"reinstall", 12, anyNode + " -|join|join"},
		{"disk-readonly", 15, anyNode + lasting},
		{"disk-slow", 6, anyNode + " takes=100ms|takes=500ms|takes=3s" + lasting},
		{"isolate", 18, anyNode + lasting},
		{"cut", 12, anyNode + " from=master|from=vice|from=spare|from=n1|from=n2 -|-|one-way" + lasting},
		{"split", 6, anyNode + " with=vice|with=spare|with=n1|with=n3" + lasting},
		{"lossy", 6, anyNode + " percent=10|percent=40" + lasting},
		{"close-port", 10, anyNode + lasting},
		{"close-web", 6, nodeOrAll + lasting},
		{"no-carrier", 14, anyNode + lasting},
		{"unplug", 12, anyNode + lasting},
		{"crash", 16, nodeOrAll + anyUnit},
		{"break", 12, nodeOrAll + anyUnit + lasting},
		{"fail", 20, nodeOrAll + anyUnit + lasting},
		{"missing", 9, anyNode + anyUnit + lasting},
		{"hang", 6, anyNode + anyUnit},
		{"busy", 6, nodeOrAll + " unit=web for=1s|for=5s"},
		{"errors", 4, nodeOrAll + " unit=web" + lasting},
		{"backend-down", 8, nodeOrAll + " unit=web" + lasting},
		{"slow-start", 5, nodeOrAll + anyUnit + " takes=3s|takes=25s"},
		{"slow-listen", 7, nodeOrAll + anyUnit + " takes=3s|takes=25s"},
		{"slow-stop", 7, nodeOrAll + anyUnit + " takes=3s|takes=90s"},
		{"stuck", 10, anyNode + anyUnit + lasting},
		{"check-fails", 12, nodeOrAll + lasting},
		{"replica-lags", 12, anyNode + lasting},
		{"board-fails", 6, nodeOrAll + lasting},
		{"board-slow", 5, nodeOrAll + " takes=5s|takes=15s" + lasting},
		{"watchdog-fails", 3, anyNode + lasting},
		{"alert-fails", 2, nodeOrAll + lasting},
		{"heal", 12, ""},
	}
}

func commandKinds() []kind {
	return []kind{
		{"switchover", 25, anyNode + " -|-|to=vice|to=spare|to=n1|to=master" + forcibly},
		{"failover", 12, anyNode + " fenced=off|fenced=off|fenced=off|fenced=master|fenced=n2|- -|-|accept-data-loss -|-|-|-|unchecked" +
			forcibly},
		{"pause", 25, anyNode + " for=5s|for=30s|for=30s|for=2h|for=2h|for=2h"},
		{"resume", 8, anyNode},
		{"lock", 12, anyNode + remotely + forcibly},
		{"unlock", 8, anyNode + remotely},
		{"apply", 15, anyNode + " SETTING" + forcibly},
		{"edit", 4, nodeOrAll + " SETTING"},
		{"node-add", 8, anyNode + " node=n2|node=n3|node=n4|node=n5 -|join|join"},
		{"node-remove", 15, anyNode + " node=" + strings.ReplaceAll(otherNode, "|", "|node=")},
		{"join", 5, anyNode + " -|-|force"},
		{"keys-rotate", 6, anyNode},
		{"shutdown", 28, anyNode + powerModes + remotely + forcibly},
		{"shutdown-all", 5, anyNode + powerModes + forcibly},
		{"rolling-reboot", 7, anyNode + forcibly},
		{"start", 6, anyNode},
		{"sync", 4, anyNode},
		{"service-restart", 14, anyNode + " SERVICE on=master|on=master|on=master|on=vice|on=spare"},
		{"service-stop", 10, anyNode + " SERVICE"},
		{"service-start", 10, anyNode + " SERVICE on=master|on=master|on=master|on=vice|on=spare"},
		{"sequence", 5, anyNode + " retry|skip|abort"},
		{"insync", 3, anyNode + " remove node=vice|node=spare|node=master"},
		{"fence", 4, anyNode + " on|status|test node=off|node=vice|node=spare|node=master"},
		{"merge", 3, anyNode + " node=vice|node=spare|node=n1|node=n2"},
		{"voter-reset", 3, anyNode + " -|-|-|unchecked"},
		{"voter-forget", 3, anyNode},
	}
}

// Remedies returns the commands that no seed draws. Kept histories give them, because the table of advice names them.
func Remedies() []string {
	return []string{
		"attach", "detach", "address-add", "service-add", "service-remove", "witness-add", "witness-replace", "witness-remove",
		"config-rollback", "checkpoint-delete",
	}
}

// Kinds returns the names of all kinds of steps that seeds draw.
func Kinds() []string {
	names := []string{"settle", "back-up", "restore", "migrate", "no-adapter", "stop-unit", "upgrade-unit", "slow-save", "stop-keepalived"}
	names = append(names, "no-bus")
	for _, k := range slices.Concat(faultKinds(), commandKinds(), networkKinds(), programKinds(""), fileKinds("")) {
		if !slices.Contains(names, k.name) {
			names = append(names, k.name)
		}
	}

	return names
}

// dice draws the parts of a history.
type dice struct {
	*rand.Rand

	// focus is the node of half of the steps that allow it, so that faults often meet on one node.
	focus string
}

func (d dice) pick(alternatives string) string {
	list := strings.Split(alternatives, "|")

	return list[d.IntN(len(list))]
}

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

// Generate returns the history of a seed. It draws each setting by itself. Then it draws the kinds of steps that this history
// may have, so that those few meet often, and the steps from them.
func Generate(seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 0))}
	d.focus = d.pick("master|master|vice|all|none")
	h := History{Settings: d.settings()}
	var enabled []kind
	for len(enabled) < 2 {
		enabled = slices.DeleteFunc(slices.Concat(faultKinds(), commandKinds()), func(k kind) bool { return !d.chance(k.percent) })
	}
	for range 3 + d.IntN(12) {
		h.Steps = append(h.Steps, d.step(enabled[d.IntN(len(enabled))], h.Settings))
		if d.chance(25) {
			h.Steps = append(h.Steps, Step{Kind: "settle"})
		}
	}
	for _, extend := range []func(History, uint64) History{
		withEpisodes, withWitness, withOldTool, withNetworks, withStandIn, withGroup, withPrograms, withMaintenance,
		withFiles, withSharedDisk, withRotations, withLostBus,
	} {
		h = extend(h, seed)
	}

	return h
}

func (d dice) settings() Settings {
	s := Settings{"nodes": d.pick("n1|" + strings.Repeat("n1,n2|", 7) + strings.Repeat("n1,n2,n3|", 8) + "n1,n2,n3,n4|n1,n2,n3,n4,n5")}
	for _, c := range choices() {
		if d.chance(c.percent) {
			s[c.key] = d.pick(c.values)
		}
	}
	if d.chance(12) { // without these two draws, every seed would give another history
		d.Uint64()
	}
	if d.chance(12) { // few of the other settings fit it
		s = s.With("available=yes", "nodes=n1,n2", "address=yes", "blind="+d.pick("|||||||yes"),
			"two_node=", "witness=", "no_vote=", "db=", "require_stopped=")
		if s["resource"] == "yes" {
			s = s.With("resource=stateless")
		}
	}

	return s
}

func (d dice) step(k kind, s Settings) Step {
	longest, _ := time.ParseDuration(d.pick("10ms|300ms|3s|3s|10s|10s|10s|30s"))
	step := Step{After: time.Duration(d.Int64N(int64(longest))).Round(time.Millisecond), Kind: k.name}
	for i, alternatives := range strings.Fields(k.pattern) {
		switch word := d.pick(alternatives); {
		case i == 0 && strings.Contains(alternatives, d.focus) && d.chance(50):
			step.Node = d.focus
		case i == 0 && word == "NODE":
			step.Node = d.pick(strings.Join(s.Nodes(), "|"))
		case i == 0:
			step.Node = word
		case word == "UNIT":
			step.Words = append(step.Words, "unit="+d.unit(s))
		case word == "SERVICE":
			step.Words = append(step.Words, "unit="+d.unit(s.With("resource=")))
		case word == "SETTING":
			step.Words = append(step.Words, d.change())
		case word != "-":
			step.Words = append(step.Words, word)
		}
	}

	return step
}

// unit draws one of the units that the cluster has at first.
func (d dice) unit(s Settings) string {
	units := slices.DeleteFunc(Services(), func(service string) bool { return s.Role(service) == "" })
	if s.Has("resource") {
		units = append(units, "fs")
	}

	return units[d.IntN(len(units))]
}

// change draws a change of one setting. The keyring and the replicated service stay, because neither can change without work on
// each node.
func (d dice) change() string {
	all := slices.DeleteFunc(choices(), func(c choice) bool { return c.key == "keyring" || c.key == "db" || c.key == "cold" })
	all = append(all, choice{key: "alert", values: "yes"}, choice{key: "available", values: "yes"})
	c := all[d.IntN(len(all))]

	return fmt.Sprintf("%s=%s", c.key, d.pick(c.values+"|"))
}
