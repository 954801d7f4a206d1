package simulation

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

const (
	// faultNoAdapter lets the adapter exit before it registers, as without its kernel module. One that runs continues.
	faultNoAdapter = "no-adapter"
	adapterClient  = levels.ClientID(":1.1")
	adapterUnit    = "cssc-drbd@r0.service"
	// adapterRestartDelay is RestartSec= of its unit.
	adapterRestartDelay = 300 * time.Millisecond
)

// startAdapter registers the required component with this agent, as soon as the adapter can start.
func (p *process) startAdapter() {
	if !p.world.judge.initial.Has("adapter") {
		return
	}
	p.world.spawn(func() {
		for p.world.sleep(p.life, adapterRestartDelay+p.skew) {
			if p.hasAdapter = p.hasAdapter || !p.has(faultNoAdapter); p.hasAdapter && !p.isFrozen && p.registerAdapter() {
				return
			}
		}
	})
}

func (p *process) registerAdapter() bool {
	var err error
	p.world.unlocked(func() {
		for _, sequence := range []levels.Sequence{levels.Promote, levels.Init} {
			registration := levels.Registration{
				Component: history.Adapter, Position: levels.Position{Sequence: sequence}, Client: adapterClient, Unit: adapterUnit,
			}
			if _, err = p.agent.Register(p.life, registration); err != nil {
				return
			}
		}
	})

	return err == nil
}

func (p *process) invokeAdapter(call levelsmachine.Invoke) {
	p.world.spawn(func() {
		if p.world.sleep(p.life, jobTime+p.skew) {
			p.world.unlocked(func() {
				_ = p.agent.Done(p.life, levelsmachine.CallbackDone{Tag: call.Tag, Client: adapterClient, OK: true})
			})
		}
	})
}

// lacksAdapter reports whether the machine's configuration requires an adapter that does not run.
func (m *machine) lacksAdapter() bool {
	return m.system != nil && m.settings().Has("adapter") && !m.system.hasAdapter
}

// hidesAdapter reports whether a status does not name an adapter that is missing on an eligible node within its reach.
func (j *judge) hidesAdapter(m *machine, status *levels.Status) bool {
	isLacking := func(other *machine) bool {
		return other.lacksAdapter() && m.talksTo(other) && m.isMemberWith(other) && m.settings().String() == other.settings().String() &&
			other.settings().IsEligible(other.name) && !j.world.operator.nodes[other.index].mayHaveLeft() &&
			slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == other.id() && n.Alive })
	}
	if j.world.find(isLacking) == nil {
		return false
	}
	text := strings.Join(levels.ProblemTexts(diagnose.Attention(status)), "\n")

	return !strings.Contains(text, history.Adapter) && !diagnose.IsHeld(status)
}
