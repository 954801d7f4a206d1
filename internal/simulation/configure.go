package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

var errNoFile = fmt.Errorf("%w: the node has no cssc.toml", levels.ErrInvalid)

// errNeedsSet is the operator's own refusal. cssc learns that a service needs an in-sync set only when that service first asks for one.
var errNeedsSet = fmt.Errorf(`%w: the database does not work with two_node = "available"`, levels.ErrInvalid)

// numbered returns settings under a new number.
func (o *operator) numbered(settings history.Settings) history.Settings {
	o.edits++

	return settings.With(fmt.Sprint("edit=", o.edits))
}

// changed returns the settings of the node with changes.
func (s shell) changed(changes []string) history.Settings {
	return s.numbered(s.process.etc.settings.With(changes...))
}

func (s shell) apply(ctx context.Context) error { return s.applyChanges(ctx, s.step.Words...) }

func (s shell) applyChanges(ctx context.Context, changes ...string) error {
	if s.process.settings() == nil {
		return errNoFile
	}
	next := s.process.etc.settings.With(changes...)
	if next.Has("available") && next.Has(database) && !slices.ContainsFunc(s.process.views, (*machine).knowsSet) {
		return errNeedsSet
	}
	request := levels.ApplyRequest{Force: s.step.Has("force")}
	if s.move != nil { // the file of a node that lags would add or remove the addresses without a move
		request.Base = new(s.process.state.applied.Generation)
	}
	_, err := s.applySettings(ctx, s.changed(changes), request)

	return err
}

func (s shell) applySettings(ctx context.Context, next history.Settings, request levels.ApplyRequest) (levels.ApplyResult, error) {
	j := &s.world.cluster().judge
	begin := s.world.now()
	hadID := s.process.settings().WitnessID()
	request.File = []byte(next.TOML())
	request.By = requester
	request.KeepKeys = !s.step.Has("rotate") || s.world.plant == plantKeptKeys // other histories list a removed node again without a join
	s.dismissAll()
	var result levels.ApplyResult
	err := s.call(func() (err error) {
		result, err = s.process.agent.ApplyConfiguration(ctx, request)

		return err
	})
	if err == nil && result.Generation > result.Base {
		j.ledger.edits[next["edit"]] = s.world.now()
		j.ledger.applyBegin = begin
		j.ledger.applyEnd = s.world.now()
		for _, w := range s.world.worlds {
			w.judge.ledger.applied = next.Of(w.group)
		}
	}
	if !hadNoEffect(err) && next.WitnessID() != hadID {
		s.world.noteEver("witness-changed")
		s.world.witness().noteWipe()
		s.world.giveToken(s.process.machine, next)
	}

	return result, err
}

// edit changes the file of one node by hand, and loads it. The voters stay, because cssc-safety(7) leaves those to "cssc apply".
// So does two_node = "available", which most edits would make invalid, and whatever the loader refuses beside a witness or a group.
func (s shell) edit(ctx context.Context) error {
	if s.process.settings() == nil {
		return errNoFile
	}
	if s.step.Option("witness")+s.step.Option("no_vote")+s.step.Option("available")+s.process.settings()["available"] != "" ||
		s.process.settings().Has("cssc_witness") && s.step.Option("two_node") != "" ||
		s.process.settings().Has("group") && s.process.settings().With(s.step.Words...).SwitchesPower() {
		return s.apply(ctx)
	}
	s.dismissAll()
	s.world.noteEver("edit-by-hand")
	s.process.writeConfig(s.changed(s.step.Words).TOML())

	return s.call(func() error { return s.process.agent.Reload(ctx) })
}

func (s shell) addNode(ctx context.Context) error {
	m := s.world.machine(string(s.named("node")))
	nodes := append(s.process.settings().Nodes(), m.name)
	slices.Sort(nodes)
	changes := []string{"nodes=" + strings.Join(slices.Compact(nodes), ",")}
	if s.step.Has("witness") {
		changes = append(changes, "witness="+m.name)
	}
	err := s.applyChanges(ctx, changes...)
	if err == nil && s.step.Has("join") {
		m.powerOn()
		s.joinAfterBoot(m)
	}

	return err
}

func (s shell) removeNode(ctx context.Context) error {
	m := s.world.machine(string(s.named("node")))
	nodes := slices.DeleteFunc(s.process.settings().Nodes(), func(name string) bool { return m != nil && name == m.name })
	if m == nil || len(nodes) == 0 {
		return levels.ErrNoSuchNode
	}
	s.doubtLocks()
	for _, w := range s.world.worlds {
		w.judge.noteSetChange(nil, []levels.NodeID{m.id()})
	}

	j := &s.world.judge
	next := removal{m, j.ledger.epoch}
	wasListed := j.reference().Lists(m.name) && s.process.settings().Lists(m.name)
	err := s.applyChanges(ctx, "nodes="+strings.Join(nodes, ","))
	if err == nil && wasListed && s.step.Has("rotate") {
		j.removals = append(j.removals, next)
	}

	return err
}

// join takes the token of the master, or else of another member, or of the one that a refusal names. A new node, and any with the flag
// force, first leaves its cluster.
func (s shell) join(ctx context.Context) error {
	m := s.process.machine
	w := s.world
	isMember := func(other *machine) bool {
		return other != m && other.listener() != nil && other.settings().Lists(m.name)
	}
	member := w.find(func(other *machine) bool { return isMember(other) && other.hasLease() })
	if member == nil {
		member = w.find(isMember)
	}
	if member == nil {
		return levels.ErrUnreachable
	}
	ownKeys := m.etc.keys
	m.etc.keys = member.etc.keys
	w.noteEver("joined")
	request := levels.JoinRequest{Address: history.AddressOf(member.name), By: requester}
	mustLeave := m.settings() == nil || s.step.Has("force")
	if mustLeave {
		s.nodes[m.index].shutdowns = append(s.nodes[m.index].shutdowns, s.order)
		_ = s.operate(ctx, "", levelsmachine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot}) // it may be down
	}
	if s.step.Has("force") {
		if err := s.voterForget(ctx); err != nil && m.settings() != nil {
			return err
		}
	}
	join := func() error {
		_, err := s.process.agent.Join(ctx, request)

		return err
	}
	err := s.call(join)
	if _, name, isNamed := strings.Cut(fmt.Sprint(err), "join with the token of "); isNamed && isMember(w.machine(name)) {
		m.etc.keys = w.machine(name).etc.keys
		request.Address = history.AddressOf(name)
		err = s.call(join)
	}
	if !mustLeave && errors.Is(err, levels.ErrRefused) && member.state.vote != nil && member.state.vote.OutdatedBy != "" &&
		request.Address == history.AddressOf(member.name) {
		m.etc.keys = ownKeys // cssc writes the keyring only after the member has answered its first request
	}
	if mustLeave && !hadNoEffect(err) {
		w.after(restartDelay*10, func() { s.begin(m, history.Step{Kind: "start"}) })
	}

	return err
}
