package supervise

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/decide/reach"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// portInterval separates the rounds of the probes of ports, and portRetryDelay the beginnings of those that count failures.
	portInterval   = 5 * time.Second
	portRetryDelay = 500 * time.Millisecond
	// maxClientPorts bounds the connections of one node in one round.
	maxClientPorts = 32
	// mysqlPort is not probed: after max_connect_errors connections without a login, the server would block the standby.
	mysqlPort = 3306
)

// clientPart lets other nodes connect to the checked ports on the addresses of this master, and makes such tests for another master.
type clientPart struct {
	*feature

	test peer.Method[portsRequest, portsResponse]
	// ports and the keys of records are made from source.
	source  *config.Config
	ports   []clientPort
	records map[netip.AddrPort]*reach.Record
	// verdicts has the ports that this node serves as the master of term.
	verdicts map[netip.AddrPort]*reach.Verdict
	term     levels.Term
	// dueAt is the time of the next round.
	dueAt     levels.Instant
	isRunning bool
}

// clientPort is the port of a check on an address of the master.
type clientPort struct {
	// checked is the target of the check itself.
	target, checked          netip.AddrPort
	network                  netip.Prefix
	check, unit, addressUnit string
	// isOfNode means that the check is not the group's own, so its service may not be meant for this address.
	isOfNode bool
}

func (p *clientPart) add(f *feature) {
	p.feature = f
	p.verdicts = map[netip.AddrPort]*reach.Verdict{}
	p.test = peer.Register(f.Peers, peer.Spec{Name: "test-ports", Access: peer.Members(), Timeout: portsCallTimeout}, p.handleTest)
	f.Add(host.Hooks{Follow: p.follow, Deadline: p.deadline, Hold: p.hold, Describe: p.describe})
}

// clientPorts returns the ports to probe with a configuration.
func clientPorts(c *config.Config) (ports []clientPort) {
	if c.ClusterOfOne() {
		return nil
	}
	for _, address := range c.Addresses {
		ip := address.IP.Addr()
		if address.Target.Group != levels.RoleMaster.String() || ip.IsLinkLocalUnicast() {
			continue
		}
		for i, check := range slices.Concat(c.Checks, c.OfNode.Checks) {
			checked, isProbed := checkwire.ProbedPort(check)
			target := netip.AddrPortFrom(ip, checked.Port())
			if isProbed && (checked.Addr().IsLoopback() || checked == target) && target.Port() != mysqlPort && len(ports) < maxClientPorts &&
				!slices.ContainsFunc(ports, func(other clientPort) bool { return other.target == target }) {
				ports = append(ports, clientPort{target, checked, address.IP, check.Name, check.Unit, address.Unit(), i >= len(c.Checks)})
			}
		}
	}

	return ports
}

func (p *clientPart) configure(c *config.Config) {
	before := p.records
	p.source = c
	p.ports = clientPorts(c)
	p.records = map[netip.AddrPort]*reach.Record{}
	for _, port := range p.ports {
		p.records[port.target] = cmp.Or(before[port.target], &reach.Record{})
	}
	maps.DeleteFunc(p.verdicts, func(target netip.AddrPort, _ *reach.Verdict) bool { return p.records[target] == nil })
}

// isServed reports whether this node is the master, has the address, and finds the service healthy.
func (p *clientPart) isServed(view *levels.View, port clientPort) bool {
	if !isReadyMaster(view) {
		return false
	}
	_, hasAddress := p.Levels.Expects(port.addressUnit)

	return hasAddress &&
		slices.ContainsFunc(view.Checks, func(c levels.CheckView) bool { return c.Name == port.check && c.State == levels.CheckPassing })
}

func isReadyMaster(view *levels.View) bool { return view.Role == levels.RoleMaster && view.MasterReady }

func (p *clientPart) deadline() levels.Instant {
	return timers.If(len(p.verdicts) > 0 && !p.isRunning && isReadyMaster(p.View), p.dueAt)
}

func (p *clientPart) follow(now levels.Instant) {
	if c := p.Config(); c != p.source && p.dial != nil {
		p.configure(c)
	}
	if p.View.Role != levels.RoleMaster || p.View.Term != p.term || p.isResuming() {
		clear(p.verdicts)
		p.term = p.View.Term
	}
	if !isReadyMaster(p.View) { // a fault lasts through the demote that it causes
		return
	}
	for _, port := range p.ports {
		if !p.isServed(p.View, port) {
			delete(p.verdicts, port.target)
		} else if p.verdicts[port.target] == nil {
			p.verdicts[port.target] = &reach.Verdict{}
			p.dueAt = now
		}
	}
	if now >= p.deadline() {
		p.startRound()
	}
}

func (p *clientPart) startRound() {
	asked := maps.Clone(p.verdicts)
	begin := p.Clock()
	round := &portsRound{
		clientPart: p, testers: p.selectTesters(), tests: map[netip.AddrPort][]reach.Test{},
		followsFailure: slices.ContainsFunc(slices.Collect(maps.Values(asked)), (*reach.Verdict).IsCounting),
		request:        portsRequest{Term: p.term}, wasOpen: map[netip.AddrPort]bool{},
	}
	for _, port := range p.ports {
		round.wasOpen[port.target] = p.records[port.target].WasOpen()
		if asked[port.target] != nil {
			round.ports = append(round.ports, port)
		}
	}
	p.isRunning = true
	p.Tasks.Go(func(ctx context.Context) {
		round.run(ctx)
		p.Tasks.Send(ctx, func() {
			p.isRunning = false
			p.dueAt = p.Clock().Add(portInterval)
			for target, verdict := range p.verdicts {
				if asked[target] == verdict && isReadyMaster(p.View) {
					verdict.Step(p.term, round.tests[target], p.records[target])
				}
				if !verdict.IsSettled() {
					p.dueAt = begin.Add(portRetryDelay)
				}
			}
		})
	})
}

// view describes the probe of a port. A port that has never been open on this address, and is on another, is closed on purpose.
func (p *clientPart) view(port clientPort) levels.CheckView {
	verdict := cmp.Or(p.verdicts[port.target], &reach.Verdict{})
	view := levels.CheckView{
		Name: "client:" + port.target.String(), Kind: "client", Target: port.target.String(), Unit: port.unit,
		State: cmp.Or(verdict.State, levels.CheckUnknown),
	}
	if view.State != levels.CheckFailing {
		return view
	}
	view.Output = fmt.Sprintf("%s cannot connect to %s: %s", verdict.Failed.Node, port.target, verdict.Failed.Failure)
	if verdict.Failed.IsRefusal {
		view.Output = fmt.Sprintf("%s does not listen on %s", port.unit, port.target)
	}
	if port.isOfNode && !verdict.IsMastersFault() && !p.records[port.target].WasOpen() {
		view.State = levels.CheckIdle
	}
	for target, other := range p.verdicts {
		if target.Port() == port.target.Port() && other.State == levels.CheckPassing && verdict.Failed.HasEcho && !verdict.IsMastersFault() {
			view.State = levels.CheckIdle
		}
	}

	return view
}

// faults returns a failing check of this node for each port that is closed by its fault.
func (p *clientPart) faults() (views []levels.CheckView) {
	for _, port := range p.ports {
		if verdict := p.verdicts[port.target]; verdict != nil && verdict.IsMastersFault() && p.Levels.MayMoveFor(p.view(port).Unit) {
			view := p.view(port)
			view.Unit = "" // a restart would not help
			views = append(views, view)
		}
	}

	return views
}

// hold tells the other nodes of the first port that is not reached.
func (p *clientPart) hold() mastership.Hold {
	for _, port := range p.ports {
		if verdict := p.verdicts[port.target]; verdict == nil || verdict.State != levels.CheckFailing {
			continue
		}
		if view := p.view(port); view.State == levels.CheckFailing {
			text := plaintext.Shorten(plaintext.ASCII(view.Output), levels.MaxGossipProblem, "...")

			return mastership.Hold{Problem: levels.NewProblem(p.kindOf(port), text)}
		}
	}

	return mastership.Hold{}
}

// kindOf returns the problem of a port whose probe fails.
func (p *clientPart) kindOf(port clientPort) levels.ProblemKind {
	if p.verdicts[port.target].Failed.IsRefusal {
		return levels.ProblemPortRefused
	}

	return levels.ProblemPortUnreached
}

// portProblem returns the text for the master and its failure, or "" for another kind.
func portProblem(kind levels.ProblemKind) string {
	return map[levels.ProblemKind]string{
		levels.ProblemPortUnreached: "clients may not reach the master %s: %s; check its firewall and the network",
		levels.ProblemPortRefused: "the master %s refuses clients: %s; let the service listen on all addresses, " +
			"or, if only the master runs it, add the address with --level 0; then restart the service",
	}[kind]
}

func (p *clientPart) describe(report *host.Report) {
	put := func(kind levels.ProblemKind, master levels.NodeID, unit, failure string) {
		text := fmt.Sprintf(portProblem(kind), master, failure) + "; if the port is closed on purpose, set probe = false in its [[check]]"
		report.Found.Put("port "+failure, levels.NewProblem(kind, text).WithNode(master).WithUnit(unit))
	}
	for _, port := range p.ports {
		if !p.isServed(&report.View, port) {
			continue
		}
		view := p.view(port)
		report.ClientProbes = append(report.ClientProbes, view)
		if view.State == levels.CheckFailing {
			put(p.kindOf(port), report.Node, port.unit, view.Output)
		}
	}
	for i := range report.Nodes {
		if node := &report.Nodes[i]; !node.Self && node.Alive && node.Node == report.Master && portProblem(node.TroubleKind) != "" {
			put(node.TroubleKind, node.Node, "", node.Trouble)
		}
	}
}
