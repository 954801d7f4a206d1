package simulation

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// lookInterval is the time between two looks at the files of a unit, lookTime the duration of the first.
	lookInterval = 3 * time.Second
	lookTime     = 20 * time.Millisecond
)

// observer is a connection to cssc-check with orders for data. It reports only changes.
type observer struct {
	*checker

	orders []checkwire.Order
	isDue  bool
}

// fileWatch is what cssc-check knows about a unit while it has an order for it.
type fileWatch struct {
	orders int
	// run is the start of the unit at the last look. A file counts if it was saved after since.
	run, since time.Duration
	hasFound   bool
}

func (p *process) dialObserver(context.Context) (net.Conn, error) {
	o := &observer{checker: &checker{p: p, readable: make(chan struct{}, 1)}}
	err := p.do(func() error {
		p.observers = append(p.observers, o)

		return nil
	})
	if err != nil {
		return nil, err
	}

	return o, nil
}

func (o *observer) Close() error {
	o.p.world.locked(o.end)

	return nil
}

func (o *observer) end() {
	for _, order := range o.orders {
		u := o.unit(order)
		u.watch.orders--
		if u.watch.orders == 0 {
			u.watch = nil
			u.system.world.judge.followOwed(u.system.world.judge.filesOf(u.short))
		}
	}
	o.isClosed = true
	o.orders = nil
	o.p.observers = slices.DeleteFunc(o.p.observers, func(other *observer) bool { return other == o })
	notify(o.readable)
}

func (p *process) endObservers() {
	for _, o := range slices.Clone(p.observers) {
		o.end()
	}
}

// unit finds that of any group, because the default group looks for all before an apply.
func (o *observer) unit(order checkwire.Order) *unit {
	step := history.Step{Words: []string{"unit=" + strings.TrimSuffix(order.Data.Unit, ".service")}}
	if o.p.world.group == "" && order.Data.Unit != unitOf("dns") {
		return o.p.of(o.p.world.worldOf(step).group).systemd.load(order.Data.Unit)
	}

	return o.p.systemd.load(order.Data.Unit)
}

// Write takes the only request.
func (o *observer) Write(text []byte) (int, error) {
	var request checkwire.Request
	if err := json.Unmarshal(text, &request); err != nil {
		return 0, err
	}

	return len(text), o.p.do(func() error {
		if o.isClosed {
			return net.ErrClosed
		}
		o.orders = request.Orders
		for _, order := range o.orders {
			o.unit(order).joinWatch(order.Data.CountsLastRun)
		}
		o.schedule(lookTime)

		return nil
	})
}

// joinWatch begins a watch unless there is one. That leaves out a run which has ended.
func (u *unit) joinWatch(countsLastRun bool) {
	if u.watch == nil {
		u.watch = &fileWatch{run: u.startedAt, since: u.system.world.now()}
		if u.isRunning() || countsLastRun && u.startedAt != 0 {
			u.watch.since = u.startedAt
		}
	}
	u.watch.orders++
}

// followFiles schedules the next look of each observer.
func (s *system) followFiles() {
	if p := s.process; p != nil && s.world.judge.initial.Has("files") {
		for _, o := range p.observers {
			o.schedule(lookInterval - s.uptime()%lookInterval)
		}
	}
}

func (o *observer) schedule(delay time.Duration) {
	if o.isDue {
		return
	}
	o.isDue = true
	o.p.after(delay, func() {
		o.isDue = false
		if len(o.orders) > 0 {
			o.look()
		}
	})
}

func (o *observer) look() {
	var results []checkwire.Result
	for _, order := range o.orders {
		result := checkwire.Result{ID: order.ID, State: levels.CheckFailing, Output: "systemd does not answer"}
		if !o.p.has(faultBlindChecker) {
			result = checkwire.Result{ID: order.ID, State: levels.CheckPassing, Data: o.unit(order).look(o.sent == nil)}
		}
		results = append(results, result)
	}
	if !slices.Equal(results, o.sent) {
		o.sent = results
		_ = json.NewEncoder(&o.output).Encode(checkwire.Report{Results: results}) // a buffer accepts everything
		notify(o.readable)
	}
}

// look still finds the files of the last run when it first sees a new one.
func (u *unit) look(isFull bool) (result checkwire.DataResult) {
	w := u.system.world
	watch := u.watch
	isSaved := u.savedAt > watch.since || u.short == database && u.isAcknowledging && w.judge.initial.Has("files")
	isKept := watch.hasFound && !isFull && watch.run == u.startedAt
	watch.hasFound = isSaved || isKept
	if watch.run != u.startedAt {
		watch.run = u.startedAt
		watch.since = u.startedAt
	}
	isOverlooked := w.plant == plantNoFiles || w.plant == plantNoLastLook && isFull
	if watch.hasFound && !isOverlooked || w.plant == plantFalseFiles {
		result.File = "/var/lib/" + u.short + "/data"
	}

	return result
}

// killChecker ends cssc-check, which the next connection starts again.
func (b *boot) killChecker() {
	for _, s := range b.systems {
		if s.process == nil {
			continue
		}
		s.process.endObservers()
		for _, c := range s.process.checkers {
			c.isClosed = true
			c.checks = nil
			notify(c.readable)
		}
	}
}
