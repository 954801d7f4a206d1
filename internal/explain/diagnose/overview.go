package diagnose

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxAsked bounds the other nodes whose services an overview shows.
const maxAsked = 8

// NodeCheck is a check on one node. Node is empty if the check is idle on all nodes.
type NodeCheck struct {
	Node  levels.NodeID `json:"node,omitempty"`
	Group string        `json:"group,omitempty"`
	levels.CheckView
}

// Overview lists the services and the checks of the cluster, each once for every node on which it runs or should run.
type Overview struct {
	Services []levels.ServiceView `json:"cluster_services"`
	Checks   []NodeCheck          `json:"cluster_checks"`
	// GroupReplication is Status.Replication of the other groups.
	GroupReplication []levels.ReplicationView `json:"group_replication,omitempty"`
	// Decisions is set from Explainer.NodeDecisions, because it has times in words.
	Decisions []NodeDecision `json:"cluster_decisions,omitempty"`
}

// NodesToAsk returns the other nodes whose status an overview needs: the master, the vice, and then the first eligible ones
// and the first of the rest.
func NodesToAsk(here *levels.Status) []levels.NodeID {
	if here.Election == ElectionAway {
		return nil
	}
	rank := func(node levels.NodeView) int {
		return slices.Index([]bool{node.Node == here.Master, node.Node == here.Vice, node.Eligible, true}, true)
	}
	nodes := slices.SortedStableFunc(slices.Values(here.Nodes), func(a, b levels.NodeView) int { return cmp.Compare(rank(a), rank(b)) })
	names := NodeNames(nodes, func(node levels.NodeView) bool { return node.Alive && !node.Self && !node.Witness })

	return lists.Head(names, maxAsked)
}

// NewOverview merges the status of this node with those of the nodes to ask. A node that is missing in others is taken to
// have the services of this one, in an unknown state.
func NewOverview(here *levels.Status, others map[levels.NodeID]*levels.Status) Overview {
	var o Overview
	asked := NodesToAsk(here)
	isComplete := true
	for _, node := range here.Nodes {
		switch there := others[node.Node]; {
		case node.Self:
			o.add(here)
		case !slices.Contains(asked, node.Node):
			isComplete = isComplete && (!node.Eligible || HasLeft(node) || here.Master != "")
		case there == nil:
			o.addUnknown(here, node)
		default:
			o.add(there)
		}
	}
	if slices.ContainsFunc(here.Nodes, func(node levels.NodeView) bool { return node.Self }) {
		o.addNowhere(here, isComplete)
	}
	o.sort()
	for i := range o.Services {
		o.Services[i].Group = here.Group
	}
	for i := range o.Checks {
		o.Checks[i].Group = here.Group
	}

	return o
}

// Join appends the overview of other groups. The checks of the node are in that of the default group.
func Join(o, other Overview) Overview {
	other.Checks = lists.Without(other.Checks, func(check NodeCheck) bool { return check.IsOfNode })

	return Overview{
		Services: slices.Concat(o.Services, other.Services), Checks: slices.Concat(o.Checks, other.Checks),
		GroupReplication: slices.Concat(o.GroupReplication, other.GroupReplication), Decisions: slices.Concat(o.Decisions, other.Decisions),
	}
}

func (o *Overview) add(status *levels.Status) {
	for _, service := range status.Services {
		if service.Wanted || service.State != levels.ServiceStopped {
			service.Node = status.Node
			o.Services = append(o.Services, service)
		}
	}
	for _, check := range status.Checks {
		if check.Untested && check.State == levels.CheckPassing {
			check.Output = "untested: no machine outside the cluster answers"
		}
		if check.State != levels.CheckIdle {
			o.Checks = append(o.Checks, NodeCheck{Node: status.Node, CheckView: check})
		}
	}
}

func (o *Overview) addUnknown(here *levels.Status, node levels.NodeView) {
	const reason = "its node has not reported it"
	units := map[string]bool{"": true}
	for _, service := range here.Services {
		role, notRole := levels.ParseRole(service.Target.Group)
		if service.Kind != levels.ServiceComponent && (role == node.Role || notRole != nil && node.Eligible) {
			service.Node = node.Node
			service.State = levels.ServiceUnknown
			service.Reason = reason
			service.Wanted = true
			o.Services = append(o.Services, service)
			units[service.Unit] = true
		}
	}
	for _, check := range here.Checks {
		if units[check.Unit] && node.Eligible {
			check.State = levels.CheckUnknown
			check.Output = reason
			o.Checks = append(o.Checks, NodeCheck{Node: node.Node, CheckView: check})
		}
	}
}

// addNowhere adds the services and checks of this node that are listed for no node. Unless isComplete, a node that is not
// in the overview may run them.
func (o *Overview) addNowhere(here *levels.Status, isComplete bool) {
	listed := lists.Set(o.Services, func(service levels.ServiceView) string { return service.Name })
	for _, service := range here.Services {
		role, notRole := levels.ParseRole(service.Target.Group)
		if listed[service.Name] || notRole == nil && !role.Leads() {
			continue
		}
		service.Node = ""
		if !isComplete {
			service.State = levels.ServiceUnknown
			service.Reason = "it may run on a node that does not answer"
		}
		o.Services = append(o.Services, service)
	}
	for _, check := range here.Checks {
		if !slices.ContainsFunc(o.Checks, func(other NodeCheck) bool { return other.Name == check.Name }) {
			o.Checks = append(o.Checks, NodeCheck{CheckView: check})
		}
	}
}

// sort puts the services of the master first, and those of a group in the order of their start.
func (o *Overview) sort() {
	group := func(service levels.ServiceView) int {
		role, _ := levels.ParseRole(service.Target.Group)

		return slices.Index([]bool{role == levels.RoleMaster, role == levels.RoleVice, true}, true)
	}
	level := func(service levels.ServiceView) uint {
		if service.Target.Plain {
			return ^uint(0)
		}

		return uint(uint16(service.Target.Level)) // Last is negative
	}
	slices.SortStableFunc(o.Services, func(a, b levels.ServiceView) int {
		return cmp.Or(cmp.Compare(group(a), group(b)), cmp.Compare(level(a), level(b)), cmp.Compare(a.Name, b.Name))
	})
	slices.SortStableFunc(o.Checks, func(a, b NodeCheck) int { return cmp.Compare(a.Name, b.Name) })
}

// Doubts returns a problem for each check of a standby that gets errors in its start period. That is no fault yet, so the other agents
// do not know it. The master reports its own checks as an outage.
func (o *Overview) Doubts(here *levels.Status) []levels.Problem {
	return lists.FilterMap(o.Checks, func(check NodeCheck) (levels.Problem, bool) {
		isInDoubt := check.State == levels.CheckUnknown && (check.AnswersWrongly || check.IsNotServing)
		isOfStandby := check.Group == here.Group && check.Node != here.Master

		return advise(advice.CheckInDoubt, check.Node, check.Name, check.Output).WithNode(check.Node), isInDoubt && isOfStandby
	})
}
