package endpoints

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// exportHealth exports the gauges of services, checks and fitness.
func exportHealth(to exporter, s *levels.Status) {
	counts := func(f levels.Fault) bool { return !f.IsExpected }
	to.flag("cssc_service_down", "Whether a service or a check of the master has failed, until a master serves again.", s.Outage != "")
	to.flag("cssc_failover_expected", "Whether the configuration lets the cluster survive the loss of its master.",
		diagnose.ShouldSurviveMasterLoss(s))
	to.flag("cssc_failover_possible", "Whether a healthy node would take over if the master were lost now.", diagnose.SurvivesMasterLoss(s))
	to.flag("cssc_fit", "Whether this node has no fault.", !slices.ContainsFunc(s.Faults, counts))
	to.gauge("cssc_nodes_unfit", "Nodes that are alive and have a fault, including this one.",
		counted(s.Nodes, func(n levels.NodeView) bool { return n.Alive && slices.ContainsFunc(n.Faults, counts) }))
	faults := to.gauges("cssc_faults", "Faults of this node.", "kind")
	for _, kind := range []levels.FaultKind{
		levels.FaultCheck, levels.FaultUnit, levels.FaultComponent, levels.FaultPromote, levels.FaultStopped, levels.FaultMissing,
		levels.FaultStart,
		levels.FaultInit,
	} {
		faults(counted(s.Faults, func(f levels.Fault) bool { return f.Kind == kind && counts(f) }), string(kind))
	}
	services := to.gauges("cssc_services", "Services that should run on this node now.", "state")
	for _, state := range []levels.ServiceState{
		levels.ServiceStarting, levels.ServiceRunning, levels.ServiceStopping, levels.ServiceStopped, levels.ServiceFailed,
	} {
		services(counted(s.Services, func(v levels.ServiceView) bool { return v.Wanted && v.State == state }), string(state))
	}
	checks := to.gauges("cssc_check_state", "1 for the current state of a check, 0 for the others.", "check", "kind", "unit", "state")
	expected := to.gauges("cssc_check_failure_expected", "Whether a check fails as it should on a standby.", "check", "kind", "unit")
	for i, check := range s.Checks {
		if slices.ContainsFunc(s.Checks[:i], func(other levels.CheckView) bool { return other.Name == check.Name }) {
			continue // a repeated series would fail the whole scrape
		}
		isExpected := slices.ContainsFunc(s.Faults, func(f levels.Fault) bool { return f.IsExpected && f.Name == check.Name })
		expected(boolValue(isExpected), check.Name, check.Kind, check.Unit)
		for _, state := range []levels.CheckState{levels.CheckIdle, levels.CheckUnknown, levels.CheckPassing, levels.CheckFailing} {
			checks(boolValue(check.State == state), check.Name, check.Kind, check.Unit, string(state))
		}
	}
}
