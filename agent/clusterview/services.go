package clusterview

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// NameServices gives the services of addresses and resources their kinds and names, in place. The monitor of a resource is
// not listed, but its failure is that of the resource. A shared unit is listed once for each address.
func NameServices(services []levels.ServiceView, c *config.Config, hasViceLease bool) []levels.ServiceView {
	services = withStopped(services, c)
	if len(c.Addresses)+len(c.Resources) == 0 {
		return services
	}
	byUnit := map[string]*levels.ServiceView{}
	for i := range services {
		if services[i].Kind == levels.ServiceUnit {
			byUnit[services[i].Unit] = &services[i]
		}
	}
	var addresses []levels.ServiceView
	for _, address := range c.Addresses {
		service := byUnit[address.Unit()]
		if service == nil {
			continue
		}
		if address.Shared {
			addresses = append(addresses, *service)
			service.Name = ""
			service = &addresses[len(addresses)-1]
		}
		service.Kind = levels.ServiceAddress
		service.Name = address.IP.String()
		if address.Fallback && !hasViceLease && service.State == levels.ServiceRunning {
			service.State = levels.ServiceStopped
			service.Wanted = false // its unit runs, but leaves the address to the other role
		}
	}
	for _, resource := range c.Resources {
		service := byUnit[resource.Unit()]
		monitor := byUnit[resource.Monitor()]
		if service == nil {
			continue
		}
		service.Kind = levels.ServiceResource
		service.Name = resource.Name
		if monitor != nil {
			mergeMonitor(service, monitor)
		}
	}

	return append(slices.DeleteFunc(services, func(service levels.ServiceView) bool { return service.Name == "" }), addresses...)
}

// withStopped adds the stopped services, which belong to no level.
func withStopped(services []levels.ServiceView, c *config.Config) []levels.ServiceView {
	for _, s := range c.Services {
		if s.Stopped {
			services = append(slices.DeleteFunc(services, func(other levels.ServiceView) bool { return other.Unit == s.Unit }), levels.ServiceView{
				Name: s.Unit, Kind: levels.ServiceUnit, Unit: s.Unit, Node: c.Levels.Node, Target: s.Target,
				State: levels.ServiceStopped, Reason: "by cssc service stop", KeptStopped: true,
			})
		}
	}

	return services
}

// NextOutage returns the outage of a status. before is that of the last one: an outage lasts until a master serves again, and so
// through the demote and the promote that follow it. reported is what the renewals of another master say, if isReported.
func NextOutage(status *levels.Status, before, reported levels.Outage, isReported bool) levels.Outage {
	var outage levels.Outage
	master := slices.IndexFunc(status.Nodes, func(node levels.NodeView) bool { return node.Node == status.Master })
	isLost := func(node levels.NodeView) bool { return node.Node == before.Node && !node.Alive && !node.Self }
	switch {
	case status.State == levels.StateDown:
		return levels.Outage{}
	case status.Role == levels.RoleMaster:
		if outage = status.OwnOutage(); outage.Text == "" && before.Text != "" && isBlocked(status) {
			outage = levels.Outage{Kind: levels.OutageFailure, Node: status.Node, Text: levels.DescribeFaults(status.Faults)}
		}
	case isReported && reported.Text != "":
		return reported
	case !isReported && master >= 0 && !status.Nodes[master].Self: // only gossip has arrived
		outage = levels.Outage{Kind: levels.OutageFailure, Node: status.Master, Text: levels.DescribeFaults(status.Nodes[master].Faults)}
	}
	switch {
	case outage.Text != "":
		outage.Text = string(outage.Node) + ": " + outage.Text

		return outage
	case status.Master != "" && status.MasterReady:
		return levels.Outage{}
	case slices.ContainsFunc(status.Nodes, isLost):
		return levels.Outage{Kind: levels.OutageFailure, Node: before.Node, Text: "no master has served since the loss of " + string(before.Node)}
	case before.IsWait: // the master no longer reports it, so its advice would be refused
		return levels.Outage{Kind: levels.OutageFailure, Node: before.Node, Text: "no master serves yet"}
	default:
		return before
	}
}

// isBlocked reports whether a fault keeps this master from becoming ready. It then explains the outage better than the first cause.
func isBlocked(status *levels.Status) bool {
	isOfStart := func(fault levels.Fault) bool {
		return fault.Kind == levels.FaultUnit || fault.Kind == levels.FaultComponent
	}

	return !status.MasterReady && slices.ContainsFunc(status.Faults, isOfStart)
}

// mergeMonitor gives a resource the failure of its monitor. The monitor loses its name, unless it was stopped by itself.
func mergeMonitor(service, monitor *levels.ServiceView) {
	if monitor.State == levels.ServiceFailed && service.State != levels.ServiceFailed {
		service.State = monitor.State
		service.Reason = monitor.Reason
		service.Optional = monitor.Optional
	}
	if monitor.State != levels.ServiceStopped || service.State != levels.ServiceRunning {
		monitor.Name = ""
	}
}
