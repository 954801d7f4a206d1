package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The values of two_node.
const (
	TwoNodeHold      = "hold"
	TwoNodeFence     = "fence"
	TwoNodeAvailable = "available"
)

const (
	// maxFencesPerNode bounds the entries of one node, and the numbers of its methods.
	maxFencesPerNode    = 9
	maxFences           = 128
	defaultFenceTimeout = 30 * time.Second
	maxFenceTimeout     = 10 * time.Minute
	defaultFenceWindow  = time.Minute
)

// Fencing is the [fencing] table.
type Fencing struct {
	// Window is the time for which the vice of two nodes may fence the master and take over, counted from the master's
	// last renewal. The default is 1 min, or enough to try every method once.
	Window time.Duration
	// PowerOn switches a fenced node on again after the takeover. The default is true.
	PowerOn bool
}

// Fence is one [[fence]] entry: a device that switches the power of a node.
type Fence struct {
	Node levels.NodeID
	// Number counts the entries of the node from 1, in the order of the files.
	Number int
	// Agent is the name of a fence agent, such as "fence_ipmilan", or its absolute path.
	Agent string
	// Options are passed to the agent. They have no password.
	Options map[string]string `json:",omitempty"`
	// Decimals has the shortest decimal form of those options that are numbers in another spelling, such as "1.1" for 1.10.
	Decimals map[string]string `json:",omitempty"`
	// Secrets is the path of a file with more options, or "". Only [Fence.ReadSecrets] reads it.
	Secrets string `json:",omitempty"`
	// Method groups the entries that must all confirm. Methods are tried in ascending order. The default is 1.
	Method int
	// Timeout bounds one run of the agent. The default is 30 s.
	Timeout time.Duration
}

// Name identifies the device, as in "n1/2" for the second entry of node n1.
func (f Fence) Name() string { return fmt.Sprintf("%s/%d", f.Node, f.Number) }

// Equal reports whether two entries have the same settings.
func (f Fence) Equal(other Fence) bool { return fmt.Sprintf("%#v", f) == fmt.Sprintf("%#v", other) }

// FenceMethods returns the devices of a node by method, in the order in which to try them. It is empty if the node has none.
func (c Config) FenceMethods(node levels.NodeID) [][]Fence {
	byNumber := map[int][]Fence{}
	for _, fence := range c.Fences {
		if fence.Node == node {
			byNumber[fence.Method] = append(byNumber[fence.Method], fence)
		}
	}

	return slices.SortedFunc(maps.Values(byNumber), func(a, b []Fence) int { return cmp.Compare(a[0].Method, b[0].Method) })
}

// FenceTime returns the longest time of one attempt to fence a node. The devices of a method run in parallel.
func (c Config) FenceTime(node levels.NodeID) time.Duration {
	var sum time.Duration
	for _, method := range c.FenceMethods(node) {
		sum += slices.MaxFunc(method, func(a, b Fence) int { return cmp.Compare(a.Timeout, b.Timeout) }).Timeout
	}

	return sum
}

// ReadSecrets returns the options in the secrets file. An error never quotes the file. It wraps [fs.ErrPermission] if this
// process may not read the file.
func (f Fence) ReadSecrets() (map[string]string, error) {
	if f.Secrets == "" {
		return map[string]string{}, nil
	}
	secrets, err := readPrivateSecrets(f.Secrets, "on every node that can fence "+string(f.Node))
	if err != nil {
		return nil, err
	}
	for _, name := range sortedKeys(secrets) {
		if _, twice := f.Options[name]; twice {
			return nil, fmt.Errorf("secrets file %s: %s is also set in the options of the [[fence]] entry; remove one", f.Secrets, name)
		}
		if err := checkFenceOption(name, secrets[name]); err != nil {
			return nil, fmt.Errorf("secrets file %s: %w", f.Secrets, err)
		}
	}

	return secrets, nil
}

func (r *reader) fencing(t *table) {
	t.duration("window", time.Second, time.Hour, &r.config.Fencing.Window)
	t.flag("power_on", &r.config.Fencing.PowerOn)
}

// fence reads one [[fence]] entry.
func (r *reader) fence(t *table) {
	entry := Fence{Number: 1, Method: 1, Timeout: defaultFenceTimeout}
	t.require("node", `every [[fence]] needs the node whose power it switches, like node = "n1"`)
	isNamed := r.name(t, "node", (*string)(&entry.Node))
	readFenceAgent(t, &entry.Agent)
	t.agentTable("options", `{ ip = "198.51.100.11" }`, func(t *table) { readFenceOptions(t, &entry) })
	if t.text("secrets", &entry.Secrets) && !filepath.IsAbs(entry.Secrets) {
		t.problem("secrets", `want the absolute path of a file, like "/etc/cssc/fence/n1"`)
	}
	t.integer("method", 1, maxFencesPerNode, &entry.Method)
	t.duration("timeout", time.Second, maxFenceTimeout, &entry.Timeout)
	entry.Number += len(slices.Concat(r.config.FenceMethods(entry.Node)...))
	switch {
	case !isNamed:
	case entry.Number > maxFencesPerNode:
		t.tooMany("node", "node %q has more than %d [[fence]] entries", entry.Node, maxFencesPerNode)
	case len(r.config.Fences) == maxFences:
		t.tooMany("node", "more than %d [[fence]] entries", maxFences)
	default:
		r.config.Fences = append(r.config.Fences, entry)
		r.fences = append(r.fences, t.position("node"))
	}
}

func readFenceAgent(t *table, agent *string) {
	t.require("agent", `every [[fence]] needs one, like agent = "fence_ipmilan"`)
	// These exit with status 0 although the node still runs.
	noPowerSwitch := []string{
		"fence_brocade", "fence_cisco_mds", "fence_heuristics_ping", "fence_ifmib", "fence_kdump", "fence_mpath", "fence_sanbox2",
		"fence_sbd", "fence_scsi", "fence_watchdog",
	}
	switch {
	case !t.text("agent", agent):
	case !regexp.MustCompile(`^(fence_[\w.-]+|(/[\w.+@-]+)+)$`).MatchString(*agent):
		t.problem("agent", `%.80q is not a fence agent; want a name like "fence_ipmilan", or an absolute path`, *agent)
	case slices.Contains(noPowerSwitch, filepath.Base(*agent)):
		t.problem("agent", "%s does not switch the power off, so the node could still serve; "+
			"use the agent of its BMC, power switch or hypervisor", *agent)
	}
}

// readFenceOptions reads the options of an agent. All values become text.
func readFenceOptions(t *table, entry *Fence) {
	const secret = "this is a secret, which the options cannot have; " +
		`move it to a file with mode 0600, and name that in secrets = "/etc/cssc/fence/NODE"`
	entry.Options = map[string]string{}
	for _, name := range t.known {
		text, converted, _ := t.agentValue(name)
		if flag, isFlag := t.values[name].(bool); isFlag { // every agent knows these two
			text = map[bool]string{false: "0", true: "1"}[flag]
		} else if text != converted {
			if entry.Decimals == nil {
				entry.Decimals = map[string]string{}
			}
			entry.Decimals[name] = converted
		}
		entry.Options[name] = text
		switch err := checkFenceOption(name, text); {
		case err != nil:
			t.problem(name, "%v", err)
		case isPasswordName(name) || name == "community" || name == "hexadecimal_kg":
			t.problem(name, secret)
		case isSecretName(name): // a stored file may have these spellings
			t.reader.warnAt(t.position(name), "%s", secret)
		}
	}
}

// checkFenceOption returns an error if an option cannot be a line of an agent's input.
func checkFenceOption(name, value string) error {
	switch {
	case !isBareName(name):
		return errors.New("an option name may contain only letters, digits, '_' and '-'")
	case slices.Contains([]string{"action", "option", "help", "version"}, name): // with the last two, an agent exits with status 0
		return fmt.Errorf("%s selects what the agent does, which cssc decides; remove it", name)
	case strings.ContainsAny(value, "\r\n"):
		return errors.New("a value contains a line break, and a fence agent reads one option from each line")
	default:
		return checkParameter(name, value)
	}
}

// checkFences checks the devices against the nodes, and fills in the window.
func (r *reader) checkFences() {
	c := &r.config
	var slowest time.Duration
	for i, fence := range c.Fences {
		slowest = max(slowest, c.FenceTime(fence.Node))
		if nodeIndex(c.Nodes, fence.Node) < 0 {
			r.relation(r.fences[i], r.fences[i].Key, "no [[node]] has the name %q; correct it, or remove this [[fence]] entry", fence.Node)
		}
		r.checkSharedDevice(i)
	}
	if c.Mastership.TwoNode == TwoNodeFence {
		r.checkTwoNodeFences()
		r.checkFenceWindow(slowest)
	}
}

// checkSharedDevice warns about an entry that was copied from that of another node and not changed.
func (r *reader) checkSharedDevice(i int) {
	fence := r.config.Fences[i]
	for _, other := range r.config.Fences[:i] {
		isSame := other.Agent == fence.Agent && maps.Equal(other.Options, fence.Options)
		if isSame && other.Node != fence.Node && fence.Options["ip"]+fence.Options["plug"] != "" {
			r.warnAt(r.fences[i], "%s and %s have the same agent and options, so both would switch one machine; correct ip or plug",
				other.Node, fence.Node)

			return
		}
	}
}

func (r *reader) checkTwoNodeFences() {
	voters := lists.Without(r.config.Nodes, func(n Node) bool { return !n.Vote })
	if len(voters) != 2 {
		return
	}
	for _, node := range voters {
		if node.Eligible && len(r.config.FenceMethods(node.Name)) == 0 {
			r.relation(r.nodes[node.Name], "mastership.two_node",
				`"fence" needs a device that switches %[1]s off; add a [[fence]] entry with node = %[1]q`, node.Name)
		}
	}
}

// checkFenceWindow compares the window with the time until the vice has tried every method.
func (r *reader) checkFenceWindow(slowest time.Duration) {
	m := r.config.Mastership
	window := &r.config.Fencing.Window
	promise := max(m.Lease, m.RestartGrace)
	need := (withClockError(promise+slowest, m.ClockErrorPermille) + m.Lease + time.Second - 1).Truncate(time.Second)
	switch place, isSet := r.places["fencing.window"]; {
	case !isSet:
		*window = max(*window, need)
	case *window <= withClockError(promise, m.ClockErrorPermille):
		r.relation(place, place.Key, "%s ends before fencing may begin, which is up to %s after the last renewal "+
			"(the lease or restart_grace); want %s or more", durationText(*window), durationText(promise), durationText(need))
	case *window < need:
		r.warnAt(place, "%s may end before every method was tried; set it to %s, or lower the timeouts of the [[fence]] entries",
			durationText(*window), durationText(need))
	}
}

func (r *reader) warnAt(place Problem, format string, args ...any) {
	place.Text = fmt.Sprintf(format, args...)
	r.config.Warnings = append(r.config.Warnings, place)
}

// fenceSettings returns what nodes must share of fencing, or "" if there is no device.
func fenceSettings(c *Config) string {
	if len(c.Fences) == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintln(&text, c.Fencing.Window, c.Fencing.PowerOn)
	for _, f := range c.Fences {
		options := maps.Clone(f.Options)
		maps.Copy(options, f.Decimals) // the hash must stay the same in all releases
		fmt.Fprintf(&text, "%q %q %q %q %d %s\n", f.Node, f.Agent, options, f.Secrets, f.Method, f.Timeout)
	}

	return text.String()
}

// fenceChanges describes the differences of the [[fence]] entries.
func fenceChanges(from, to []Fence) []string {
	var lines []string
	for _, old := range from {
		switch i := slices.IndexFunc(to, func(f Fence) bool { return f.Name() == old.Name() }); {
		case i < 0:
			lines = append(lines, fmt.Sprintf("fence device %s is removed", old.Name()))
		case !to[i].Equal(old):
			lines = append(lines, fmt.Sprintf("fence device %s is changed: %s, method %d", old.Name(), to[i].Agent, to[i].Method))
		}
	}
	for _, added := range to {
		if !slices.ContainsFunc(from, func(f Fence) bool { return f.Name() == added.Name() }) {
			lines = append(lines, fmt.Sprintf("fence device %s is added: %s, method %d", added.Name(), added.Agent, added.Method))
		}
	}

	return lines
}
