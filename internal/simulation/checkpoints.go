package simulation

import (
	"context"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// checkpointInterval is the time between two checkpoints of the service web.
const checkpointInterval = 3 * time.Second

// startCheckpoints lets a service read its checkpoint, and then save ever higher numbers under the term of its start.
func startCheckpoints(u *unit) {
	ctx, cancel := context.WithCancel(context.Background())
	u.endProgram = cancel
	w := u.system.world
	term := u.system.run.term
	hasRead := false
	w.spawn(func() {
		for delay := jobTime; w.sleep(ctx, delay+u.system.skew); delay = checkpointInterval {
			switch process := u.system.agent(); {
			case process == nil || !u.works():
			case hasRead:
				process.saveCheckpoint(ctx, term)
				if reader := w.machines[w.judge.ledger.checkpoints%3]; reader.talksTo(u.system.machine) && reader.isMemberWith(u.system.machine) {
					standby := reader.agent()
					w.spawn(func() { standby.readCheckpoint(ctx) })
				}
			default:
				hasRead = process.readCheckpoint(ctx)
			}
		}
	})
}

func (p *process) saveCheckpoint(ctx context.Context, term levels.Term) {
	w := p.world
	l := &w.judge.ledger
	l.checkpoints++
	number := l.checkpoints
	epoch := l.epoch
	var err error
	w.unlocked(func() { _, err = p.agent.SetCheckpoint(ctx, "web", term, []byte(strconv.Itoa(number))) })
	if (err == nil || w.plant == plantEarlyCheckpoint) && !p.isKilled() && epoch == l.epoch {
		l.savedCheckpoint = max(l.savedCheckpoint, number)
	}
	if err != nil || number%4 != 0 || term < 2 {
		return
	}
	w.unlocked(func() { _, err = p.agent.SetCheckpoint(ctx, "web", term-1, []byte(strconv.Itoa(number))) })
	if err == nil && !p.isKilled() {
		w.judge.fail(InvariantObeyed, "old-term", p.machine, "saves a checkpoint of term %d in term %d", term-1, term)
	}
}

// readCheckpoint reports whether it has got an answer, which must not be older than the last acknowledged write.
func (p *process) readCheckpoint(ctx context.Context) bool {
	w := p.world
	l := &w.judge.ledger
	saved := l.savedCheckpoint
	var found levels.Checkpoint
	var err error
	w.unlocked(func() { found, err = p.agent.Checkpoint(ctx, "web") })
	if err != nil || p.isKilled() {
		return false
	}
	if number, _ := strconv.Atoi(string(found.Data)); number < min(saved, l.savedCheckpoint) {
		w.judge.fail(InvariantNothingLost, "lost:checkpoint", p.machine, "reads checkpoint %d, although %d was acknowledged", number, saved)
	}

	return true
}
