package checker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// DataOrders returns an order for each service and resource that runs on the master alone and has no key data. attached are the members
// of the targets, which count for the units that the configuration does not list.
func DataOrders(c *config.Config, attached map[levels.Target][]string) (orders []checkwire.DataOrder) {
	roles := rolesOf(c, attached)
	var common checkwire.DataOrder
	common.Others = lists.Filter(slices.Sorted(maps.Keys(roles)), func(unit string) bool { return !strings.HasPrefix(unit, names.UnitPrefix) })
	ofMaster := lists.Filter(common.Others, func(unit string) bool { return slices.Equal(roles[unit], []string{levels.RoleMaster.String()}) })
	common.Folders = lists.FilterMap(ofMaster, localdata.MountFolder)
	for _, r := range c.Resources {
		if folder := r.Parameters["directory"]; folder != "" && r.Disk() != "" && r.Target.Group == levels.RoleMaster.String() {
			common.Folders = append(common.Folders, strings.TrimSuffix(folder, "/"))
		} else if pool := r.Parameters["pool"]; pool != "" {
			common.Pools = append(common.Pools, pool)
		}
	}
	for _, unit := range ofMaster {
		if serviceunit.MayWrite(unit) && config.DataOf(c.Services, unit) == "" {
			common.Unit = unit
			orders = append(orders, common)
		}
	}
	for _, r := range c.Resources {
		if r.Role() == levels.RoleMaster.String() && r.Data == "" && r.MayWrite() && r.Disk()+r.Parameters["pool"] == "" {
			common.Unit = r.Unit()
			orders = append(orders, common)
		}
	}

	return orders
}

// rolesOf returns the groups of the targets that run each unit.
func rolesOf(c *config.Config, attached map[levels.Target][]string) map[string][]string {
	roles := map[string][]string{}
	for target, members := range attached {
		for _, unit := range members {
			if !target.Momentary() && len(config.ServicesOf(c.Services, unit)) == 0 {
				roles[unit] = lists.AppendNew(roles[unit], target.Group)
			}
		}
	}
	for _, service := range c.Services {
		roles[service.Unit] = lists.AppendNew(roles[service.Unit], service.Target.Group)
	}
	for _, unit := range c.ScriptedUnits() {
		roles[unit] = lists.AppendNew(roles[unit], levels.RoleMaster.String())
	}

	return roles
}

// DataRequest returns the request for some orders. The ID of each is its index.
func DataRequest(orders []checkwire.DataOrder) (request checkwire.Request) {
	for i := range orders {
		order := checkwire.Order{ID: uint64(i), Check: config.HealthCheck{Kind: checkwire.KindData}, Data: &orders[i]}
		request.Orders = append(request.Orders, order)
	}

	return request
}

// LookAtData takes one full look for each order. The results have the same order.
func LookAtData(ctx context.Context, dial Dialer, units *unitwork.Units, orders []checkwire.DataOrder) ([]checkwire.DataResult, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempts, err := OpenAttempts(ctx, dial, units)
	if err != nil {
		return nil, err
	}
	var report checkwire.Report
	err = json.NewEncoder(attempts.conn).Encode(DataRequest(orders))
	for err == nil && len(report.Results) < len(orders) {
		report = checkwire.Report{}
		err = attempts.reports.Decode(&report)
	}
	if failed, hasFailed := lists.Find(report.Results, func(r checkwire.Result) bool { return r.State != levels.CheckPassing }); hasFailed {
		err = errors.New(failed.Output)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", checkwire.Service, err)
	}

	return lists.Map(report.Results, func(r checkwire.Result) checkwire.DataResult { return r.Data }), nil
}
