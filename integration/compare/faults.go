package compare

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// stallGap is how long a stalled node runs between its stops.
const stallGap = 300 * time.Millisecond

// managerTraffic matches the packets of cssc, its witness, VRRP and Corosync.
func managerTraffic() []string {
	const ports = "meta l4proto { tcp, udp } th %s { 7946, 7948, 5405 }"

	return []string{fmt.Sprintf(ports, "dport"), fmt.Sprintf(ports, "sport"), "ip protocol 112"}
}

// faults applies the steps that happen to machines and networks. Only isSilent and isFrozen are safe for concurrent use.
type faults struct {
	*site

	// drops are the conditions on which the switch drops a frame, and pingLoss the rule for the gateway.
	drops    []string
	pingLoss string
	loaded   string
	repairs  []func()

	// frozen has the frozen nodes, and muted the names of the ports that pass on nothing from their nodes.
	frozen, muted sync.Map
}

func newFaults(s *site) *faults {
	f := &faults{site: s}
	s.t.Cleanup(f.repair)

	return f
}

func (f *faults) isFrozen(node *lab.Node) bool {
	_, is := f.frozen.Load(node)

	return is
}

// isSilent reports whether no client in the network can hear the node.
func (f *faults) isSilent(node *lab.Node, n network) bool {
	_, isMuted := f.muted.Load(node.Port(n.iface))

	return isMuted || f.isFrozen(node) || !node.HasCarrier(n.iface)
}

// apply reports whether the step is a fault or a repair.
func (f *faults) apply(st step, nodes []*lab.Node) bool {
	switch st.verb {
	case "power-cut":
		for _, node := range nodes {
			node.Machine().Kill()
			f.frozen.Delete(node)
		}
	case "boot":
		f.boot(slices.DeleteFunc(nodes, (*lab.Node).Running)...)
	case "split":
		f.split(nodes)
	case "drop-pings":
		f.pingLoss = fmt.Sprintf("ip daddr %s icmp type echo-request %s drop", f.networks[0].gateway(), share(st.rest))
	case "stop-gateway":
		f.inNetwork("", "ip", "address", "delete", f.networks[0].gateway()+"/24", "dev", f.networks[0].bridge)
	case "hang":
		f.hang(nodes, service{unit: st.rest}.fullName())
	case "heal":
		f.repair()
	case "freeze", "thaw", "stall", "pull", "plug", "drop", "close-port", "disk":
		for _, node := range nodes {
			f.applyTo(node, st)
		}
	default:
		return false
	}
	f.loadRules()

	return true
}

func (f *faults) applyTo(node *lab.Node, st step) {
	iface := f.networks[0].iface
	if strings.HasPrefix(st.rest, "cluster") {
		iface = clusterNetwork().iface
	}
	switch st.verb {
	case "freeze":
		node.Freeze(f.t)
		f.frozen.Store(node, true)
	case "thaw":
		f.frozen.Delete(node)
		f.loadRules()
		node.Thaw(f.t)
	case "stall":
		length, _ := time.ParseDuration(st.rest) // the syntax is checked
		f.stall(node, length)
	case "pull", "plug":
		f.setCable(node, iface, st.verb == "plug")
	case "drop":
		f.drop(node, iface, strings.Fields(st.rest))
	case "close-port":
		for _, traffic := range managerTraffic() {
			for _, port := range f.ports(node) {
				f.drops = append(f.drops, "iifname "+port+" "+traffic, "oifname "+port+" "+traffic)
			}
		}
	case "disk":
		map[string]func(lab.TB){
			"slow": func(t lab.TB) { node.SlowDisk(t, time.Second) }, "full": node.FillDisk, "frozen": node.FreezeDisk,
		}[st.rest](f.t)
		f.repairs = append(f.repairs, func() { node.HealDisk(f.t) })
	}
}

func (f *faults) setCable(node *lab.Node, iface string, isPlugged bool) {
	switch {
	case iface == lab.ClientInterface && isPlugged:
		node.RestoreCarrier(f.t)
	case iface == lab.ClientInterface:
		node.CutCarrier(f.t)
	case !node.Running(): // it has been fenced, and boots with a carrier
	case isPlugged:
		node.PlugCable(f.t, lab.First)
	default:
		node.PullCable(f.t, lab.First)
	}
}

func (f *faults) drop(node *lab.Node, iface string, args []string) {
	percent := "100%"
	if len(args) > 0 && strings.HasSuffix(args[len(args)-1], "%") {
		percent = args[len(args)-1]
	}
	if !slices.Contains(args, "in") {
		f.drops = append(f.drops, "iifname "+node.Port(iface)+" "+share(percent))
	}
	if !slices.Contains(args, "out") {
		f.drops = append(f.drops, "oifname "+node.Port(iface)+" "+share(percent))
	}
	if percent == "100%" && !slices.Contains(args, "in") {
		f.muted.Store(node.Port(iface), true)
	}
}

// hang skips a standby that does not run a service of the cluster, as it would under keepalived.
func (f *faults) hang(nodes []*lab.Node, unit string) {
	for _, node := range nodes {
		resume, err := node.TryHang(unit)
		switch {
		case err == nil:
			f.repairs = append(f.repairs, resume)
		case !slices.Contains(f.row.units(), unit) || node.HasAddress(f.networks[0].address()):
			f.t.Fatalf("step hang: %v", err)
		default:
			f.t.Logf("nothing to hang: %v", err)
		}
	}
}

// share returns the condition that holds for a percentage of the frames.
func share(percent string) string {
	if number, _ := strconv.Atoi(strings.TrimSuffix(percent, "%")); number < 100 {
		return fmt.Sprintf("numgen random mod 100 < %d", number)
	}

	return ""
}

func (f *faults) ports(node *lab.Node) []string {
	return []string{node.Port(clusterNetwork().iface), node.Port(clientNetwork().iface)}
}

func (f *faults) split(nodes []*lab.Node) {
	var inside, outside []string
	for _, node := range f.lab.Nodes() {
		if slices.Contains(nodes, node) {
			inside = append(inside, f.ports(node)...)
		} else {
			outside = append(outside, f.ports(node)...)
		}
	}
	one, other := "{ "+strings.Join(inside, ", ")+" }", "{ "+strings.Join(outside, ", ")+" }"
	f.drops = append(f.drops, "iifname "+one+" oifname "+other, "iifname "+other+" oifname "+one)
}

func (f *faults) stall(node *lab.Node, length time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	var stalling sync.WaitGroup
	stalling.Go(func() {
		for ctx.Err() == nil {
			node.SetFrozen(true)
			lab.Pause(ctx, length)
			node.SetFrozen(false)
			lab.Pause(ctx, stallGap)
		}
	})
	f.repairs = append(f.repairs, cancel, stalling.Wait)
}

func (f *faults) repair() {
	for _, repair := range f.repairs {
		repair()
	}
	f.drops, f.pingLoss, f.repairs = nil, "", nil
	f.muted.Clear()
}

// loadRules replaces the switch's rules in one transaction. The clients and the gateway are on the bridge itself, so their frames
// pass the hooks input and output.
func (f *faults) loadRules() {
	drops := slices.Clone(f.drops)
	for _, node := range f.lab.Nodes() {
		for _, port := range f.ports(node) {
			if f.isFrozen(node) {
				drops = append(drops, "iifname "+port, "oifname "+port)
			}
		}
	}
	var rules strings.Builder
	rules.WriteString("add table bridge compare\ndelete table bridge compare\ntable bridge compare {\n")
	for _, hook := range []string{"forward", "input", "output"} {
		fmt.Fprintf(&rules, "chain %[1]s { type filter hook %[1]s priority 0;\n%s\n", hook, f.pingLoss)
		for _, condition := range drops {
			rules.WriteString(condition + " drop\n")
		}
		rules.WriteString("}\n")
	}
	if text := rules.String() + "}\n"; text != f.loaded && (f.loaded != "" || len(drops) > 0 || f.pingLoss != "") {
		f.inNetwork(text, "nft", "-f", "-")
		f.loaded = text
	}
}
