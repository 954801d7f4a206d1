package disk

import (
	"fmt"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
)

// Open sets the durable state that was loaded.
func (d *State) Open(durable store.DurableState) { d.durable = durable }

// NewMachine returns the machine of a new boot. The next Flush saves the count of boots.
func (d *State) NewMachine(c levels.Config, firstTag levels.Tag) *levels.Machine {
	d.machine = levels.New(levels.Options{Config: c, FirstTag: firstTag, FirstRun: d.durable.Run + 1, Qualified: d.durable.Qualified})
	d.serial, d.unsaved = 0, true
	d.durable.Boots++

	return d.machine
}

// Replay steps the saved events again and ignores their actions. An event that breaks an invariant did so before;
// then the saved state is not used.
func (d *State) Replay(boot *store.BootState, c levels.Config) (machine *levels.Machine, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("replay: internal error: %v", cause)
		}
	}()
	machine, err = levels.Restore(c, *boot.Machine)
	if err != nil {
		return nil, err
	}
	var finished []levels.RunRecord
	qualified := machine.View().Qualified
	for _, event := range boot.Events {
		for _, action := range machine.Step(event.Now, event.Event).Actions {
			switch action := action.(type) {
			case levels.ReportSequenceFinished:
				finished = append(finished, action.Record)
			case levels.PersistQualified:
				qualified = action.Qualified
			}
		}
	}
	if err := machine.Check(); err != nil {
		return nil, err
	}
	d.machine, d.serial = machine, boot.Serial+uint64(len(boot.Events))
	d.repair(finished, qualified)

	return machine, nil
}

// repair completes the durable state and the history, which a killed agent may not have written.
func (d *State) repair(finished []levels.RunRecord, qualified bool) {
	before := d.durable
	d.durable.Qualified = qualified
	d.durable.Term = max(d.durable.Term, d.machine.View().Term)
	if len(finished) > 0 {
		d.durable.Run = max(d.durable.Run, finished[len(finished)-1].Run)
		kept, err := d.store.History(1)
		d.problems.Check("history", levels.ProblemStateUnwritable, err)
		for _, record := range finished {
			if len(kept) == 0 || kept[0].Run < record.Run {
				d.AppendHistory(record)
			}
		}
	}
	d.unsaved = d.unsaved || d.durable != before
}
