package applying

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	hasDataRefusal = "%w: %s has written %s, which a failover would leave behind; move its files to replicated storage, or say that it " +
		"copies them itself or may lose them: %s"
	stateByKey   = "give cssc service add --data replicated or --data disposable, or its [[service]] the key data"
	stateByCheck = "a notify script starts it, so delete the [[check]] that names it"
)

// dataTimeout leaves time for the rest of a node's check.
const dataTimeout = 5 * time.Second

// checkData refuses to make a unit a service of the master alone if it has written local files on this node. For a new service of all
// nodes, such files only add a warning to its effect.
func (f *Feature) checkData(ctx context.Context, group configchange.Group, effects []serviceEffect) error {
	next := group.Next
	if f.ports.DialObserver == nil || !next.Levels.Eligible || !next.CanFailOver() {
		return nil
	}
	sets := agreed.InSyncSets{}
	attached := map[levels.Target][]string{}
	if status := configchange.StatusOf(f.Host, next); status != nil {
		for _, view := range status.Replication {
			sets[view.Component] = agreed.InSyncSet{}
		}
		for _, service := range status.Services {
			if strings.HasSuffix(service.Unit, ".mount") {
				attached[service.Target] = append(attached[service.Target], service.Unit)
			}
		}
	}
	orders := newDataOrders(group.Now, next, attached)
	for i := range orders { // a stopped database has its old files beside those on a replicated disk
		orders[i].CountsLastRun = len(sets) == 0
	}
	if len(orders) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dataTimeout)
	defer cancel()
	results, err := checker.LookAtData(ctx, f.ports.DialObserver, f.Units, orders)
	warn := func(unit, text string) {
		if at := slices.IndexFunc(effects, func(effect serviceEffect) bool { return effect.Unit == unit }); at >= 0 {
			effects[at].Warnings = append(effects[at].Warnings, text)
		}
	}
	if err != nil { // the master looks again when the service runs
		warn(orders[0].Unit, "cannot tell whether it has local files: "+err.Error())
	}
	for i, result := range results {
		switch unit, file := orders[i].Unit, peer.Clean(result.File); {
		case file == "", localdata.HasOwnSet(sets, unit, result.ReadsTerm):
		case isOfAllNodes(next, unit):
			warn(unit, "each node has its own files, such as "+file+", so clients find other data after a failover")
		case slices.Contains(next.ScriptedUnits(), unit):
			return fmt.Errorf(hasDataRefusal, levels.ErrRefused, unit, file, stateByCheck)
		case next.Levels.Components[unit].OnFailure != levels.PolicyContinue:
			effect, _ := lists.Find(effects, func(effect serviceEffect) bool { return effect.Unit == unit }) // an adapter may run it already

			return fmt.Errorf(hasDataRefusal, levels.ErrRefused, unit, file, strings.Join(append([]string{stateByKey}, effect.Warnings...), "; "))
		}
	}

	return nil
}

// newDataOrders has the units that become services of the master alone or of all nodes, without the key data.
func newDataOrders(now, next *config.Config, attached map[levels.Target][]string) []checkwire.DataOrder {
	placed := func(c *config.Config, unit string) []string {
		if slices.Contains(c.ScriptedUnits(), unit) {
			return []string{levels.RoleMaster.String()}
		}

		return lists.Map(config.ServicesOf(c.Services, unit), config.Service.Role)
	}
	asOfMaster := *next
	asOfMaster.Services = lists.Map(next.Services, func(s config.Service) config.Service {
		if s.Role() == config.RoleAll && serviceunit.MayWrite(s.Unit) {
			s.Target.Group = levels.RoleMaster.String()
		}

		return s
	})

	return lists.Filter(checker.DataOrders(&asOfMaster, attached), func(order checkwire.DataOrder) bool {
		return !slices.Equal(placed(now, order.Unit), placed(next, order.Unit))
	})
}

func isOfAllNodes(c *config.Config, unit string) bool {
	return slices.ContainsFunc(c.Services, func(s config.Service) bool { return s.Unit == unit && s.Role() == config.RoleAll })
}
