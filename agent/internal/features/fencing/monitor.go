package fencing

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
)

const (
	fenceDeviceTopic = "fence device "
	// fenceCheckInterval is the time between two checks of a node's devices. After a failure, the interval begins at
	// minFenceCheckInterval and doubles; a shorter one would make boards lock an account with a wrong password.
	fenceCheckInterval    = time.Hour
	minFenceCheckInterval = 30 * time.Second
	// maxFenceChecks bounds the nodes whose devices are checked at a time.
	maxFenceChecks = 4
)

// fenceMonitor is the state of fencePart's checks.
type fenceMonitor struct {
	// config is the configuration that targets were made from.
	config  *config.Config
	targets []*fenceTarget
	// devices is what the status shows. It is replaced at each change, because published statuses share it.
	devices []levels.FenceDevice
}

// fenceTarget is another node with its devices.
type fenceTarget struct {
	node    levels.NodeID
	entries []config.Fence
	// results are the last ones, by the name of the device.
	results map[string]levels.FenceDevice
	checkAt levels.Instant
	// retryInterval is 0 unless the last check has failed.
	retryInterval time.Duration
	// stop ends the check in progress. It is nil if there is none.
	stop context.CancelFunc
}

func (t *fenceTarget) hasFailure() bool {
	return slices.ContainsFunc(t.entries, func(entry config.Fence) bool { return t.results[entry.Name()].State == levels.FenceFailed })
}

func (p *fencePart) deadline() levels.Instant { return min(p.checkDeadline(), p.sharingDeadline()) }

func (p *fencePart) checkDeadline() levels.Instant {
	next := timers.Never
	checks := 0
	for _, target := range p.monitor.targets {
		if target.stop != nil {
			checks++
		} else if !p.isSwitching(target.node) {
			next = min(next, target.checkAt)
		}
	}

	return timers.If(checks < maxFenceChecks, next)
}

// follow starts the checks that are due, and sends new findings.
func (p *fencePart) follow(now levels.Instant) {
	p.cancelInPause()
	p.forgetLeftOff()
	if c := p.Config(); c != p.monitor.config {
		p.configure(c, now)
		p.planSharing()
	}
	for _, target := range p.monitor.targets {
		if target.stop == nil && target.checkAt <= now && !p.isSwitching(target.node) && p.checkDeadline() <= now {
			p.check(target)
		}
	}
	if p.sharingDeadline() <= now {
		p.share()
	}
}

// configure makes the checks due for the devices that are new, have changed or have failed. A node that takes no role fences none.
func (p *fencePart) configure(c *config.Config, now levels.Instant) {
	previous := p.monitor.targets
	p.monitor.config = c
	p.monitor.targets = nil
	for _, node := range c.Nodes {
		entries := slices.Concat(c.FenceMethods(node.Name)...)
		if len(entries) == 0 || node.Name == c.Levels.Node || !c.Levels.Eligible {
			continue
		}
		target := &fenceTarget{node: node.Name, entries: entries, results: map[string]levels.FenceDevice{}, checkAt: now}
		isSame := func(t *fenceTarget) bool { return slices.EqualFunc(t.entries, entries, config.Fence.Equal) }
		if i := slices.IndexFunc(previous, isSame); i >= 0 {
			if target = previous[i]; target.hasFailure() {
				target.checkAt = now
			}
		}
		p.monitor.targets = append(p.monitor.targets, target)
	}
	for _, target := range previous {
		if target.stop != nil && !slices.Contains(p.monitor.targets, target) {
			target.stop()
		}
	}
	if len(previous)+len(p.monitor.targets) > 0 {
		p.report()
	}
}

// checkNow makes all checks due. It restarts those in progress, which may have read an earlier password.
func (p *fencePart) checkNow() {
	for _, target := range p.monitor.targets {
		p.interruptCheck(target.node)
		target.checkAt = p.Clock()
	}
	p.report()
}

// interruptCheck ends the check of a node's devices. It stays due.
func (p *fencePart) interruptCheck(node levels.NodeID) {
	if target := p.target(node); target != nil && target.stop != nil {
		target.stop()
		target.stop = nil
	}
}

func (p *fencePart) target(node levels.NodeID) *fenceTarget {
	target, _ := lists.Find(p.monitor.targets, func(t *fenceTarget) bool { return t.node == node })

	return target
}

func (p *fencePart) check(target *fenceTarget) {
	ctx, stop := context.WithCancel(p.Tasks.Context())
	target.stop = stop
	methods := p.log.Methods(p.monitor.config, target.node)
	driver := p.driver(ctx, func(step levels.FenceStep) { p.noteStep(target.node, step) })
	p.Tasks.Go(func(context.Context) {
		miswired := map[string]string{}
		for _, method := range methods {
			if evidence := driver.Check(ctx, method); evidence != "" && method.Miswired == "" {
				miswired[method.Key()] = evidence
			}
		}
		p.Tasks.Send(ctx, func() {
			if ctx.Err() == nil {
				p.endCheck(target, miswired)
			}
		})
	})
}

func (p *fencePart) endCheck(target *fenceTarget, miswired map[string]string) {
	p.interruptCheck(target.node)
	interval := fenceCheckInterval
	if target.hasFailure() {
		interval = min(max(2*target.retryInterval, minFenceCheckInterval), fenceCheckInterval)
		target.retryInterval = interval
	} else {
		target.retryInterval = 0
	}
	target.checkAt = p.Clock().Add(interval)
	for key, evidence := range miswired {
		p.setMiswired(key, evidence)
	}
	p.report()
}

// setMiswired records the evidence against a method, or clears it if evidence is empty.
func (p *fencePart) setMiswired(key, evidence string) {
	p.log.SetMiswired(key, evidence)
	p.planSharing()
	p.save()
	p.report()
}

// noteStep takes the result of a check or an attempt as the state of the device.
func (p *fencePart) noteStep(node levels.NodeID, step levels.FenceStep) {
	target := p.target(node)
	if target == nil {
		return
	}
	target.results[step.Device] = levels.FenceDevice{State: step.State, Error: step.Error, CheckedAt: calendarNow()}
	if step.State == levels.FenceFailed {
		target.checkAt = min(target.checkAt, p.Clock().Add(minFenceCheckInterval))
	}
	p.report()
}

// report updates the devices of the status and their problems.
func (p *fencePart) report() {
	p.Problems.ClearAll(fenceDeviceTopic)
	p.monitor.devices = nil
	for _, target := range p.monitor.targets {
		for _, method := range p.log.Methods(p.monitor.config, target.node) {
			for _, entry := range method.Devices {
				device, isKnown := target.results[entry.Name()]
				if method.Miswired != "" {
					device.State = levels.FenceMiswired
					device.Error = method.Miswired
				} else if !isKnown {
					device.State = levels.FenceUnknown
				}
				device.Name = entry.Name()
				device.Node = entry.Node
				device.Agent = entry.Agent
				device.Method = entry.Method
				device.IsChecking = target.checkAt <= p.Clock()
				p.monitor.devices = append(p.monitor.devices, device)
				p.reportDevice(device)
			}
		}
	}
	p.Publisher.NoteChange(true)
}

func (p *fencePart) reportDevice(device levels.FenceDevice) {
	if device.State == levels.FenceFailed {
		p.Problems.Advise(fenceDeviceTopic+device.Name, advice.FenceDeviceFailed, device.Name, device.Agent, device.Error)
	}
	if device.State == levels.FenceMiswired {
		p.Problems.Advise(fenceDeviceTopic+device.Name, advice.FenceMiswired, device.Name, device.Agent, device.Error, device.Node)
	}
}

// canFence reports whether all devices of one of the node's methods were usable at their last check.
func (p *fencePart) canFence(node levels.NodeID) bool {
	isUsable := map[int]bool{}
	for _, device := range p.monitor.devices {
		if others, isKnown := isUsable[device.Method]; device.Node == node {
			isUsable[device.Method] = device.IsUsable() && (others || !isKnown)
		}
	}

	return slices.Contains(slices.Collect(maps.Values(isUsable)), true)
}

// hold tells the other nodes of a device that this one cannot use.
func (p *fencePart) hold() mastership.Hold {
	for _, device := range p.monitor.devices {
		if device.State == levels.FenceFailed || device.State == levels.FenceMiswired {
			return mastership.Hold{Problem: levels.NewProblem(levels.ProblemFenceDevice, "cannot use fence device "+device.Name)}
		}
	}

	return mastership.Hold{}
}

// describe shows the devices, the other nodes that cannot use one, and those that may be only suspended.
func (p *fencePart) describe(report *host.Report) {
	report.FenceDevices = p.monitor.devices
	for i := range report.Nodes {
		node := &report.Nodes[i]
		name := string(node.Node)
		if !node.Self && node.Alive && node.TroubleKind == levels.ProblemFenceDevice {
			report.Found.Put("fence devices of "+name, problems.Of(advice.PeerFenceDevice, name, node.Trouble).WithNode(node.Node))
		}
		if !node.Alive && slices.Contains(p.log.LeftOff, node.Node) {
			report.Found.Put("left off "+name, problems.Of(advice.FenceLeftOff, fence.LeftOffText(node.Node), name).WithNode(node.Node))
		}
	}
}
