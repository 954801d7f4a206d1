package main

import (
	"cmp"
	"context"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// perform gives a time limit only to the tasks that can be repeated without a loss.
func (s *server) perform(ctx context.Context, task *replica.Action, result *replica.Finished) (err error) {
	watch := func(ask func(context.Context) error) { result.IsAtWork, err = s.watch(ctx, ask) }
	recordPrimary(task)
	switch task.Kind { //nolint:exhaustive // supervisor.perform does the others in its loop
	case replica.Inspect:
		result.Data, err = s.inspect(ctx)
		if task.Fork.LSN != 0 && result.Data.State == replica.DataPrimary && !result.Data.IsClean {
			result.Data.End = s.endOfLog(ctx, result.Data.Position, task.Fork.LSN)
		}
	case replica.StartPrimary, replica.StartStandby:
		err = s.start(ctx, task)
	case replica.Stop:
		s.stop(ctx, task.Nodes)
	case replica.StopUnit:
		err = s.stopUnit(ctx)
	case replica.Kill:
		s.kill()
	case replica.Observe, replica.Heartbeat:
		err = s.takeSample(ctx, task.Kind == replica.Heartbeat, result)
	case replica.Configure:
		watch(func(ctx context.Context) error { return s.configure(ctx, task.Settings) })
	case replica.Promote:
		watch(func(ctx context.Context) error { return s.promote(ctx, task) })
	case replica.EndReaders:
		watch(s.endReaders)
	case replica.FreeLog:
		watch(s.freeLog)
	case replica.Add, replica.Remove:
		err = s.changeInSync(ctx, task)
	case replica.Adopt:
		err = s.adoptOwnData(ctx, task)
	case replica.Maintain:
		watch(func(ctx context.Context) error { return s.maintain(ctx, task.Nodes) })
	case replica.Probe:
		result.Source, err = s.probe(ctx, task.Node)
	case replica.Peek:
		result.Source, err = s.peek(ctx, task.Node)
	case replica.Vouch:
		result.Position, err = s.vouch(ctx)
	case replica.TakeHistory:
		result.WasMisled, err = s.takeHistory(task.Fork.Timeline, task.History)
		_ = s.forgetMissedLog() // the server has asked for the files of another timeline
	case replica.Rewind:
		err = s.rewind(ctx, task)
	case replica.Copy:
		err = s.copyData(ctx, task)
	case replica.Accept:
		err = s.acceptBackup(ctx, task)
	case replica.Confirm:
		result.Position, err = s.confirm(ctx, s.agent.HostOf(task.Node))
	case replica.Barrier:
		result.Position, err = s.barrier(ctx, task.Settings)
	}

	return err
}

// recordPrimary notes that this program makes a primary of the data. A full root disk must not prevent that.
func recordPrimary(task *replica.Action) {
	if task.Kind == replica.StartPrimary || task.Kind == replica.Promote {
		_ = changeRecord(func(r *record) {
			r.Voter = cmp.Or(task.Voter, r.Voter)
			r.IsStandby = false
		})
	}
}

func (s *server) takeSample(ctx context.Context, isHeartbeat bool, result *replica.Finished) (err error) {
	result.IsAtWork, err = s.watch(ctx, func(ctx context.Context) (err error) {
		result.Sample, err = s.observe(ctx, isHeartbeat)

		return err
	})
	s.explain(err, result)

	return err
}

func (s *server) changeInSync(ctx context.Context, task *replica.Action) error {
	change := s.agent.AddInSync
	if task.Kind == replica.Remove {
		change = s.agent.RemoveInSync
	}

	return change(ctx, levels.Term(task.Term), lists.Convert[levels.NodeID](task.Nodes)...)
}
