package supervise

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
)

const callConditions = "conditions in /etc"

// conditionPart keeps a condition in /etc for each unit of a role, so that no node starts it when cssc-generator is missing.
// The default group does that for all groups.
type conditionPart struct {
	*host.Host

	// keptFor is the last result of KeepConditions.
	keptFor time.Time
}

func (p *conditionPart) joinResync(query *resync.Query) host.Resync {
	isAlone := p.Config().ClusterOfOne()

	return host.Resync{Apply: func() {
		if p.Group == "" && query.HasMarker && !query.IsStopping && !p.Tasks.IsRunning(callConditions) {
			p.keep(query.Marker, isAlone)
		}
	}}
}

func (p *conditionPart) keep(marker string, isAlone bool) {
	files := p.Role.Files()
	keptFor := p.keptFor
	call := tasks.Call{Name: callConditions, Timeout: p.Units.ReloadTimeout(), Then: func(error) { p.keptFor = keptFor }}
	p.Tasks.Call(call, func(context.Context) (err error) {
		keptFor, err = files.KeepConditions(marker, isAlone, keptFor)

		return err
	})
}
