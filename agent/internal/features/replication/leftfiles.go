package replication

import (
	"context"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// leftFilesPart remembers each new file of a service until the cluster state covers it. A master that is cut off cannot record one in
// time, and may be fenced or rebooted before it is back.
type leftFilesPart struct {
	*Feature

	dial   checker.Dialer
	store  port.Store
	writer *register.Keeper
	orders func() []checkwire.DataOrder
	// endWatch ends that of the last term. It runs until the owed look, so that the checker keeps what it knows.
	endWatch func()
	// unsent has a file for each unit, or "" if a look is owed. saved is its value at the last save.
	unsent, saved       map[string]string
	isSaving, isLooking bool
}

func addLeftFiles(f *Feature, saved port.Store, dial checker.Dialer, orders func() []checkwire.DataOrder) *leftFilesPart {
	p := &leftFilesPart{Feature: f, dial: dial, store: saved, orders: orders, endWatch: func() {}, unsent: map[string]string{}}
	p.writer = f.Register.NewKeeper("the report on local files", register.RetryInterval)
	f.Add(host.Hooks{Start: p.restore, Follow: p.follow, Deadline: p.deadline})

	return p
}

func (p *leftFilesPart) restore() {
	var err error
	if p.saved, err = p.store.LoadUnreported(); err != nil {
		p.Journal.Log(journal.StateDamaged, "file", "unreported.json", "error", err.Error())
	}
	maps.Copy(p.unsent, p.saved)
}

func (p *leftFilesPart) note(unit string, result checkwire.DataResult) {
	stored := p.Register.Stored()
	if result.File != "" && stored.LacksFilesOf(unit, p.Self()) && !localdata.HasOwnSet(stored.InSync, unit, result.ReadsTerm) {
		p.unsent[unit] = peer.Clean(result.File)
	}
}

// deadline lets the master's own record go first, which keeps the role here.
func (p *leftFilesPart) deadline() levels.Instant {
	return p.writer.Deadline(len(p.unsent) > 0 && !p.owesLook() && p.View.Master != "" && !p.inSync.isWaiting())
}

func (p *leftFilesPart) follow(now levels.Instant) {
	if !p.owesLook() {
		p.endWatch()
	} else if !p.isLooking && p.Units.Members != nil && (p.View.Role != levels.RoleMaster || p.inSync.term() != 0) {
		p.look()
	}
	if now >= p.deadline() {
		p.send(maps.Clone(p.unsent))
	}
	if !maps.Equal(p.unsent, p.saved) {
		p.save()
	}
}

func (p *leftFilesPart) save() {
	if p.isSaving {
		return
	}
	files := maps.Clone(p.unsent)
	p.saved = files
	p.isSaving = true
	p.Tasks.Go(func(ctx context.Context) {
		err := p.store.SaveUnreported(files)
		p.Tasks.Send(ctx, func() {
			p.isSaving = false
			p.Disk.NoteWrite("unreported files", err, p.save)
		})
	})
}

// owe notes that the units of a watch need a look after their stop, because many services save their data only then.
func (p *leftFilesPart) owe(watch *dataWatch) {
	p.endWatch()
	p.endWatch = watch.stop
	for _, order := range watch.orders {
		if _, isNoted := p.unsent[order.Unit]; !isNoted {
			p.unsent[order.Unit] = ""
		}
	}
}

func (p *leftFilesPart) owesLook() bool {
	return slices.Contains(slices.Collect(maps.Values(p.unsent)), "")
}

func (p *leftFilesPart) look() {
	orders := withLastRun(p.orders())
	p.isLooking = true
	p.Tasks.Run(lastLookTimeout, func(ctx context.Context) tasks.Result {
		results, _ := checker.LookAtData(ctx, p.dial, p.Units, orders) // after an error, the earlier looks count

		return func() {
			p.isLooking = false
			for i, result := range results {
				if _, isOwed := p.unsent[orders[i].Unit]; isOwed {
					p.note(orders[i].Unit, result)
				}
			}
			maps.DeleteFunc(p.unsent, func(_, file string) bool { return file == "" })
		}
	})
}

func (p *leftFilesPart) send(files map[string]string) {
	self := p.Self()
	var err error
	p.writer.Run(func(ctx context.Context) {
		_, err = p.Register.Update(ctx, func(state *agreed.State) error { return state.LeaveFiles(files, self) })
	}, func() {
		maps.DeleteFunc(p.unsent, func(unit, file string) bool { return err == nil && files[unit] == file })
	})
}
