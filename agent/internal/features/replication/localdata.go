package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// lastLookTimeout bounds the look after the stop, and again the write of its result. Both must end before the levels give up the release.
	lastLookTimeout = 10 * time.Second
	// blindDelay is how long the observation may fail before the status says so. A restart of the checker takes less.
	blindDelay = 5 * time.Second
)

// localDataPart observes what the services of the master alone write, and gives one with local files an in-sync set of this node.
type localDataPart struct {
	*Feature

	dial checker.Dialer
	// all are the orders that follow from source and members. version counts their changes, because a comparison takes long.
	all     []checkwire.DataOrder
	version int
	source  *config.Config
	members map[levels.Target][]string
	// watch is nil while this node observes nothing.
	watch *dataWatch
	// seen has the last result for each unit, and blind why there is no newer one. Both are from the term seenIn.
	seen       map[string]checkwire.DataResult
	seenIn     levels.Term
	blind      error
	blindSince levels.Instant
	// isWriting is set while a write is queued. writeAt is the earliest time of the next one.
	isWriting bool
	writeAt   levels.Instant
	// withheld are the units that have been kept down in this term. startAt is the earliest time of the next request to start one.
	withheld []string
	startAt  levels.Instant
	// last is set while the release of the role waits for this part.
	last *lastLook
	left *leftFilesPart
}

type dataWatch struct {
	orders  []checkwire.DataOrder
	version int
	stop    context.CancelFunc
	// hadLastLook means that no service has run since the look before a release.
	hadLastLook bool
}

// has reports whether it runs these orders, which are of that version.
func (w *dataWatch) has(orders []checkwire.DataOrder, version int) bool {
	if w == nil {
		return len(orders) == 0
	}

	return w.version == version && slices.EqualFunc(w.orders, orders, func(a, b checkwire.DataOrder) bool { return a.Known == b.Known })
}

type lastLook struct {
	proceed func(objection string)
	// writeUntil is set when the look has ended, with the error err.
	writeUntil levels.Instant
	err        error
}

func addLocalData(f *Feature, saved port.Store, dial checker.Dialer) {
	p := &localDataPart{Feature: f, dial: dial, seen: map[string]checkwire.DataResult{}}
	if dial != nil {
		f.Add(host.Hooks{Follow: p.follow, Deadline: p.deadline, Describe: p.describe, GuardRelease: p.guardRelease, Withhold: p.withhold})
		p.left = addLeftFiles(f, saved, dial, p.orders)
	}
}

// orders returns one for each unit that is left to the observation.
func (p *localDataPart) orders() []checkwire.DataOrder {
	if c := p.Config(); c != p.source || !maps.EqualFunc(p.members, p.Units.Members, slices.Equal) {
		p.source = c
		p.members = maps.Clone(p.Units.Members)
		if all := checker.DataOrders(c, p.members); !reflect.DeepEqual(all, p.all) {
			p.all = all
			p.version++
		}
	}

	return p.all
}

// wanted returns the orders that must run now. They last from the promote to the release, because a service also writes as it stops.
func (p *localDataPart) wanted() []checkwire.DataOrder {
	if p.View.Role != levels.RoleMaster && p.watch == nil {
		return nil
	}

	return p.ofMaster()
}

func (p *localDataPart) ofMaster() []checkwire.DataOrder {
	if p.inSync.term() == 0 || p.Units.IsLeftToSystemd || !p.Config().CanFailOver() {
		return nil
	}

	return lists.Map(p.orders(), func(order checkwire.DataOrder) checkwire.DataOrder {
		order.Known = p.Register.Stored().KnownFile(order.Unit)

		return order
	})
}

// withLastRun is for a look after the promote. A unit may have saved its files and ended while the agent or the checker restarted.
func withLastRun(orders []checkwire.DataOrder) []checkwire.DataOrder {
	return lists.Map(orders, func(order checkwire.DataOrder) checkwire.DataOrder {
		order.CountsLastRun = true

		return order
	})
}

func (p *localDataPart) deadline() levels.Instant {
	found, ended := p.changes()
	deadline := timers.If(len(found)+len(ended) > 0 && !p.isWriting, p.writeAt)
	if p.last != nil && p.last.writeUntil != 0 {
		deadline = min(deadline, p.last.writeUntil)
	}
	deadline = min(deadline, timers.If(p.freed() != "", p.startAt))

	return min(deadline, timers.If(p.blind != nil && p.blindSince != 0, p.blindSince.Add(blindDelay)))
}

func (p *localDataPart) follow(now levels.Instant) {
	if term := p.inSync.term(); term != p.seenIn {
		p.seenIn = term
		p.endTerm()
	}
	if p.watch != nil && p.View.Role == levels.RoleMaster {
		p.watch.hadLastLook = false
	}
	if orders := p.wanted(); !p.watch.has(orders, p.version) {
		p.setWatch(orders)
	}
	if p.blind != nil && p.blindSince != 0 && now >= p.blindSince.Add(blindDelay) {
		p.blindSince = 0
		p.Publisher.NoteChange(true)
	}
	found, ended := p.changes()
	if len(found)+len(ended) > 0 && !p.isWriting && now >= p.writeAt {
		p.write(found, ended)
	}
	p.startFreed(now)
	if last := p.last; last != nil && last.writeUntil != 0 && (len(found) == 0 && !p.isWriting || now >= last.writeUntil) {
		p.last = nil
		last.proceed(p.objection(last.err))
	}
}

func (p *localDataPart) endTerm() {
	if p.watch != nil && !p.watch.hadLastLook {
		p.left.owe(p.watch)
		p.watch = nil
	}
	p.setWatch(nil)
	p.withheld = nil
}

// setWatch ends the former watch only when the new one reports, so that the checker keeps what it knows about the units.
func (p *localDataPart) setWatch(orders []checkwire.DataOrder) {
	endFormer := func() {}
	if p.watch != nil {
		endFormer = p.watch.stop
	}
	p.watch = nil
	maps.DeleteFunc(p.seen, func(unit string, _ checkwire.DataResult) bool {
		return !slices.ContainsFunc(orders, func(order checkwire.DataOrder) bool { return order.Unit == unit })
	})
	if len(orders) == 0 {
		p.setBlind(nil)
		endFormer()

		return
	}
	ctx, stop := context.WithCancel(p.Tasks.Context())
	watch := &dataWatch{orders: orders, version: p.version, stop: stop}
	p.watch = watch
	observe := func(results []checkwire.Result, err error) {
		if len(results) == len(orders) {
			endFormer()
		}
		p.Tasks.Send(ctx, func() { p.observe(watch, results, err) })
	}
	asked := withLastRun(orders)
	if run := p.View.Run; run != nil && run.Sequence == levels.Promote && run.Phase != levels.PhaseFinished {
		asked = orders // the last run was before this term, and the operator may have changed the files since
	}
	p.Tasks.Go(func(context.Context) {
		defer endFormer()
		for isFirst := true; isFirst || async.Sleep(ctx, time.Second); isFirst = false {
			conn, err := checker.Connect(ctx, p.dial, p.Units)
			if err == nil {
				err = checker.Session{Observe: observe}.Run(ctx, conn, checker.DataRequest(asked))
				asked = withLastRun(orders)
			}
			observe(nil, fmt.Errorf("%s: %w", checkwire.Service, err))
		}
	})
}

func (p *localDataPart) observe(watch *dataWatch, results []checkwire.Result, err error) {
	if watch != p.watch {
		return
	}
	for _, result := range results {
		if result.State != levels.CheckPassing {
			err = errors.New(result.Output)
		} else if result.ID < uint64(len(watch.orders)) {
			p.note(watch.orders[result.ID], result.Data)
		}
	}
	if err != nil || len(results) == len(watch.orders) {
		p.setBlind(err)
	}
}

func (p *localDataPart) note(order checkwire.DataOrder, result checkwire.DataResult) {
	result.File = peer.Clean(result.File)
	p.seen[order.Unit] = result
	p.left.note(order.Unit, result)
}

func (p *localDataPart) setBlind(err error) {
	if (err == nil) != (p.blind == nil) {
		p.blindSince = p.Clock()
		p.Publisher.NoteChange(true)
	}
	p.blind = err
}

// changes ends nothing while the units or the configuration of this node may be behind.
func (p *localDataPart) changes() (found map[string]agreed.LocalData, ended []string) {
	stored := p.Register.Stored()
	if len(p.seen)+len(stored.LocalData)+len(stored.LeftFiles) == 0 || p.inSync.term() == 0 || p.inSync.holdsMaster() {
		return nil, nil
	}
	services := make(map[string]localdata.Service, len(p.orders()))
	for _, order := range p.orders() {
		seen := p.seen[order.Unit]
		hasFile := seen.File != "" || stored.KnownFile(order.Unit) != ""
		services[order.Unit] = localdata.Service{Seen: seen, IsOptional: hasFile && p.Levels.IsOptionalOnMaster(order.Unit)}
	}
	found, ended = localdata.Changes(stored, services, p.Self())
	if p.Units.Members == nil || !p.Facts.HasCurrentUnits || p.Facts.AwaitsConfiguration || p.View.Role != levels.RoleMaster {
		maps.DeleteFunc(found, func(_ string, record agreed.LocalData) bool { return record.Node != "" })
		ended = nil
	}

	return found, ended
}

func (p *localDataPart) write(found map[string]agreed.LocalData, ended []string) {
	p.isWriting = true
	master := p.inSync.self()
	p.inSync.add(p.inSync.term(), nil, func(_ agreed.State, err error) {
		p.isWriting = false
		p.Publisher.NoteChange(true)
		p.Tasks.Go(func(ctx context.Context) { p.Tasks.Send(ctx, func() {}) }) // follow has run in this batch already
		if err != nil {
			p.writeAt = p.Clock().Add(register.RetryInterval)

			return
		}
		for _, unit := range slices.Sorted(maps.Keys(found)) {
			p.inSync.log(fmt.Sprintf("%s has written %s, which no other node has", unit, found[unit].File))
		}
		for _, unit := range ended {
			p.inSync.log(fmt.Sprintf("the files of %s no longer keep the role on one node", unit))
		}
	}).Edit = func(state *agreed.State) error {
		state.ChangeLocalData(found, ended, master)

		return nil
	}
}

// guardRelease looks once more, because many services save their data only when they stop.
func (p *localDataPart) guardRelease(proceed func(objection string)) (delays bool) {
	orders := withLastRun(p.ofMaster())
	term := p.inSync.term()
	if len(orders) == 0 {
		return false
	}
	last := &lastLook{proceed: proceed}
	p.last = last
	if p.watch != nil {
		p.watch.hadLastLook = true
	}
	p.Tasks.Run(lastLookTimeout, func(ctx context.Context) tasks.Result {
		results, err := checker.LookAtData(ctx, p.dial, p.Units, orders)
		if err != nil { // the checker may just have crashed, and a reboot of the machine cannot be undone for that
			results, err = checker.LookAtData(ctx, p.dial, p.Units, orders)
		}

		return func() {
			last.writeUntil = p.Clock().Add(lastLookTimeout)
			last.err = err
			for i, result := range results {
				if term == p.inSync.term() {
					p.note(orders[i], result)
				} else {
					p.left.note(orders[i].Unit, result)
				}
			}
		}
	})

	return true
}

// withhold keeps an optional service down on a master that lacks its files.
func (p *localDataPart) withhold(target levels.Target) (reasons map[string]string) {
	for unit, record := range p.Register.Stored().LocalData {
		if p.isWithheld(unit) && slices.Contains(p.Units.Members[target], unit) {
			if reasons == nil {
				reasons = map[string]string{}
			}
			reasons[unit] = fmt.Sprintf("its file %s is only on %s; to run it without that: %s --data disposable",
				record.File, record.Node, p.addCommand(unit))
		}
	}

	return reasons
}

func (p *localDataPart) isWithheld(unit string) bool {
	record := p.Register.Stored().LocalData[unit]

	return record.IsOptional && record.Node != p.Self() &&
		slices.ContainsFunc(p.orders(), func(order checkwire.DataOrder) bool { return order.Unit == unit })
}

// freed returns a unit that was withheld and may run now, or is empty.
func (p *localDataPart) freed() string {
	unit, _ := lists.Find(p.withheld, func(unit string) bool { return !p.isWithheld(unit) && !p.Election.Machine.IsPaused() })

	return unit
}

func (p *localDataPart) startFreed(now levels.Instant) {
	for unit := range p.Register.Stored().LocalData {
		if p.View.Role == levels.RoleMaster && p.isWithheld(unit) {
			p.withheld = lists.AppendNew(p.withheld, unit)
		}
	}
	if unit := p.freed(); unit != "" && now >= p.startAt {
		p.startAt = now.Add(time.Second)
		p.PushThen(machine.SyncRequested{Unit: unit, EvenIfSkipped: true}, func(err error) {
			if err == nil {
				p.withheld = slices.DeleteFunc(p.withheld, func(other string) bool { return other == unit })
			}
		})
	}
}

// objection says why no other node may take over after the last look, or is empty.
func (p *localDataPart) objection(lookErr error) string {
	if held := p.held(); len(held) > 0 {
		return held[0].Text
	}
	if lookErr != nil {
		return problems.Of(advice.DataUnseen, lookErr).Text
	}

	return ""
}

// held returns a problem for each service that keeps the role on one node, or is about to.
func (p *localDataPart) held() (list []levels.Problem) {
	stored := p.Register.Stored()
	records, _ := p.changes()
	for _, unit := range lists.Union(slices.Collect(maps.Keys(records)), slices.Collect(maps.Keys(stored.LocalData))) {
		record, isNew := records[unit]
		nodes := []levels.NodeID{p.Self()}
		if !isNew {
			nodes = stored.InSync[agreed.LocalSet(unit)].Nodes()
			record = stored.LocalData[unit]
		}
		switch {
		case len(nodes) == 0 || record.IsOptional:
		case slices.Contains(p.Config().ScriptedUnits(), unit): // as a [[service]], it would start before the script has prepared it
			list = append(list, problems.Of(advice.ScriptData, unit, record.File, problems.Names(nodes), agreed.LocalSet(unit)).WithUnit(unit))
		default:
			list = append(list, problems.Of(advice.LocalData, unit, record.File, problems.Names(nodes), p.addCommand(unit)).WithUnit(unit))
		}
	}

	return list
}

// addCommand keeps the level of a unit that is only attached.
func (p *localDataPart) addCommand(unit string) string {
	level := levels.Last
	for target, members := range p.Units.Members {
		isLevel := !target.Plain && !target.Momentary()
		if isLevel && slices.Contains(members, unit) && len(config.ServicesOf(p.Config().Services, unit)) == 0 {
			level = target.Level
		}
	}

	return serviceunit.AddCommand(unit, level)
}

func (p *localDataPart) describe(report *host.Report) {
	if !p.Config().CanFailOver() {
		return
	}
	for _, problem := range p.held() {
		report.Found.Put("local data "+problem.Unit, problem)
	}
	stored := p.Register.Stored()
	for unit, files := range stored.LeftFiles {
		for node, file := range files {
			problem := problems.Of(advice.LeftFile, unit, file, node, p.addCommand(unit))
			if slices.Contains(p.Config().ScriptedUnits(), unit) {
				problem = problems.Of(advice.ScriptLeft, unit, file, node)
			}
			if stored.LacksFilesOf(unit, node) {
				report.Found.Put(fmt.Sprint("left file ", unit, " ", node), problem.WithUnit(unit))
			}
		}
	}
	if p.blind != nil && p.blindSince == 0 {
		report.Found.Advise("local data", advice.DataUnseen, p.blind)
	}
}
