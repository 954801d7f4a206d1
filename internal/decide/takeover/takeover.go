// Package takeover says whether a node can take over from the master, and why not. [Cluster.Obstacles] finds all obstacles of a node, and
// one table says which of them count for which purpose. Status, metrics, doctor, explain, refusals and the recovery keep no list of their
// own. The package is pure.
package takeover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Purpose says why a successor is wanted.
type Purpose uint8

// The purposes.
const (
	Loss       Purpose = 1 << iota // the master is lost, and the election's rule decides
	Redundancy                     // the same, and the successor should be fit
	Move                           // the master has a fault
	Failback                       // the role returns to a preferred node
	Switchover                     // an operator moves the role, or locks the master
	Shutdown                       // the master shuts down, and takes any successor that can start its services
	Forced                         // an operator insists, or the caller weighs the faults itself
	Named                          // an operator insists on this node
)

// class is a row of the table.
type class uint8

const (
	unelectable  class = iota // it is absent, locked, held or behind, or no node stands
	needsMaster               // it reaches no majority without the master
	unready                   // it is starting, could only claim the role, or reports a problem that this release does not know
	tooOld                    // its release cannot run beside this one, but the election may still choose it
	differs                   // its configuration differs, so the election prefers the others
	unfit                     // it has a fault or a check without a verdict, or would skip a unit that the master runs
	heldVice                  // its promote to vice is held, which one to master replaces
	lessFit                   // its faults are worse than the master's
	repeated                  // the same, but its answer has named them all to the operator
	replica                   // a replicated service objects, which only protects a master that works
	answered                  // it has answered that it cannot start a service, or has not answered
	portTaken                 // a service runs there outside its unit; the others may still gain by a move
	failedBefore              // its last promote has failed, which the recovery knows
)

// purposes is the table.
func (c class) purposes() Purpose {
	return [...]Purpose{
		unelectable:  Loss | Redundancy | Move | Failback | Switchover | Shutdown | Forced | Named,
		needsMaster:  Loss | Redundancy,
		unready:      Move | Failback | Switchover | Shutdown | Forced | Named,
		tooOld:       Move | Failback | Switchover | Shutdown | Forced | Named,
		differs:      Failback | Switchover | Shutdown | Forced,
		unfit:        Redundancy,
		heldVice:     Redundancy | Failback | Switchover,
		lessFit:      Move | Failback | Switchover,
		repeated:     Move,
		replica:      Failback | Switchover,
		answered:     Move | Failback | Switchover | Shutdown,
		portTaken:    Failback | Switchover | Shutdown,
		failedBefore: Switchover | Shutdown,
	}[c]
}

// IsPrecaution reports whether a refusal of this kind says nothing about the services that the node would run after a loss.
func IsPrecaution(kind levels.ProblemKind) bool {
	return kind == levels.ProblemConfigDiffers || kind == levels.ProblemWrongState
}

// Obstacle is in the way of a takeover. Its Problem is worded for a refusal.
type Obstacle struct {
	levels.Problem

	// Brief follows the name of the node, as in "is locked". It is set if the obstacle counts for Redundancy.
	Brief string
	// Hold is set if the obstacle holds a node that may look ready. Details is the command that shows more.
	Hold, Details string
	purposes      Purpose
}

// Obstacles are those of one node, the most important first.
type Obstacles []Obstacle

// For returns the obstacles that count for a purpose.
func (list Obstacles) For(purpose Purpose) Obstacles {
	return lists.Without(list, func(o Obstacle) bool { return o.purposes&purpose == 0 })
}

// IsOnly reports whether the list has one obstacle, of this kind.
func (list Obstacles) IsOnly(kind levels.ProblemKind) bool {
	return len(list) == 1 && list[0].Kind == kind
}

// Problems returns the obstacles for a refusal, or nil.
func (list Obstacles) Problems() (problems []levels.Problem) {
	for i := range list {
		problems = append(problems, list[i].Problem)
	}

	return problems
}

// Evidence is what an agent knows about a node beyond the status.
type Evidence struct {
	// Election has messages that are newer than gossip.
	Election *election.View
	// Replicas is what replicated services have against the node.
	Replicas []levels.Problem
	// Answer is what the node has said when the master asked. Broken are the units that the master could not start either.
	Answer []levels.Problem
	Broken map[string]string
}

// Obstacles returns everything that keeps a node from taking over now, for any purpose.
func (c Cluster) Obstacles(node levels.NodeView, known Evidence) (list Obstacles) {
	if own := Reported(&node); mastership.BarsTakeover(own.Kind) { // a client has only Problem
		node.Trouble = own.Text
		node.TroubleKind = own.Kind
		node.Barred = node.Barred || own.Kind == levels.ProblemPromoteFailed
	}
	isWithdrawn := refresh(&node, known.Election)
	for _, problem := range node.TakeoverObstacles() {
		list = append(list, c.ofRecord(&node, problem))
	}
	if !node.Alive || !node.Eligible {
		return list
	}
	add := func(row class, problems ...levels.Problem) {
		for _, problem := range problems {
			list = append(list, Obstacle{Problem: problem, purposes: row.purposes()})
		}
	}
	if node.Problem.Kind == levels.ProblemNodeTooOld {
		add(tooOld, levels.NewProblem(node.Problem.Kind, "it "+node.Problem.Text).WithNode(node.Node))
	}
	if isWithdrawn && len(list) == 0 {
		add(unready, advice.Problem(levels.NewProblem, advice.SuccessorWithdrawn, node.Node).WithNode(node.Node))
	}
	master := c.find(c.Master)
	for _, problem := range known.Answer {
		list = append(list, Obstacle{Problem: problem, purposes: ofAnswer(&node, master, problem, known.Broken[problem.Unit] != "")})
	}
	if c.hasOwnFault(&node) {
		problem := levels.NewProblem(levels.ProblemNodeUnfit, "it is unhealthy", explain(&node))
		list = append(list, Obstacle{Problem: problem, Brief: "is unhealthy", purposes: unfit.purposes()})
	} else if node.Unproven {
		problem := levels.NewProblem(levels.ProblemNodeUnfit, "a check has not passed there yet", explain(&node))
		list = append(list, Obstacle{Problem: problem, Brief: "has a check that has not passed yet", purposes: unfit.purposes()})
	}
	if own := Reported(&node); own.Kind == levels.ProblemUnitUnstartable && own.Text != Reported(master).Text {
		list = append(list, Obstacle{Problem: own, Brief: own.Text, purposes: unfit.purposes()})
	}
	add(fitnessClass(node.Faults, list.For(Switchover)), node.FitnessObstacles(master)...)
	add(replica, known.Replicas...)

	return append(list, c.ofOthers(&node)...)
}

// refresh corrects gossip by the messages of the election, and reports whether they say that the node does not stand. Only the master
// receives them from every node. Another node only decides whether to wait, so it treats an initializing node as up.
func refresh(node *levels.NodeView, seen *election.View) (isWithdrawn bool) {
	if seen == nil {
		return false
	}
	i := slices.IndexFunc(seen.Peers, func(p election.PeerView) bool { return p.Node == election.NodeID(node.Node) })
	leads := seen.Role == election.RoleMaster
	if i < 0 || leads && !seen.Peers[i].Alive {
		return false
	}
	readiness := seen.Peers[i].Readiness
	isEarly := node.State == levels.StateDown || node.State == levels.StateJoining || node.State == levels.StateInitializing
	if isEarly && (leads && readiness.Up || !leads && node.Alive && node.State != levels.StateDown) {
		node.State = levels.StateUp
	}
	if leads && readiness.Qualified {
		if node.Barred {
			node.Trouble = ""
		}
		node.Qualified = true
		node.Barred = false
	}

	return leads && !readiness.Qualified
}

// ofRecord classifies an obstacle that the record of the node shows by itself.
func (c Cluster) ofRecord(node *levels.NodeView, problem levels.Problem) Obstacle {
	o := Obstacle{Problem: problem, purposes: unelectable.purposes()}
	kind := problem.Kind
	isOfState := kind == levels.ProblemWrongState || kind == levels.ProblemLocked // a shutdown disqualifies, too
	switch {
	case kind == levels.ProblemNotEligible:
		o.Brief = "is not eligible"
	case kind == levels.ProblemOtherCluster:
		o.Brief = "belongs to another cluster"
	case kind == levels.ProblemNodeSilent:
		o.Brief = "is unreachable"
	case kind == levels.ProblemNodeLeft, isOfState && node.State.HasLeft():
		o.Brief = "has left the cluster"
	case isOfState && node.State == levels.StateShuttingDown:
		o.Brief = "is shutting down"
	case kind == levels.ProblemLocked && node.Version == "":
		o.Brief = "has not sent its state"
	case kind == levels.ProblemLocked:
		o.Brief = "is locked"
	case kind == levels.ProblemCannotVote && c.ByProbe:
		o.purposes = unready.purposes()
	case kind == levels.ProblemHeld && node.Node == c.Vice && node.State == levels.StateUp: // else the election would not have chosen it
		o.Brief = "is held in its promote"
		o.Details = explain(node)
		o.purposes = heldVice.purposes()
	case mastership.BarsTakeover(kind):
		o.Brief = "takes no role (" + string(kind) + ")"
		o.Hold = node.Trouble
		o.Details = explain(node)
	case kind == levels.ProblemNotInSync:
		o.Brief = "is not in sync"
		o.Hold = "it is not in sync for " + strings.Join(node.OutOfSync, ", ")
		o.Details = advice.ListSets
	case kind == levels.ProblemStateLags:
		o.Brief = "lacks the current cluster state"
		o.Hold = "it does not catch up with the cluster state"
		o.Details = advice.Status
	case kind == levels.ProblemConfigDiffers:
		o.purposes = differs.purposes()
	default:
		o.purposes = unready.purposes()
	}

	return o
}

// ofAnswer returns the purposes for which a part of the node's answer counts. isShared means that the master could not start the unit.
func ofAnswer(node, master *levels.NodeView, problem levels.Problem, isShared bool) Purpose {
	isOfUnit := func(fault levels.Fault) bool { return fault.Name == problem.Unit }
	purposes := answered.purposes()
	switch {
	case problem.Kind == levels.ProblemPromoteFailed:
		return failedBefore.purposes()
	case problem.Kind == levels.ProblemStrayUnits:
		return portTaken.purposes()
	case problem.Unit == "":
		return purposes
	case isShared && slices.ContainsFunc(master.Faults, isOfUnit): // a move for this fault would be in vain
		purposes = Move
	case isShared:
		return 0
	}
	// The recovery has weighed the faults that it knew, and any node serves better than one that clients do not reach. A last resort lacks
	// whatever only the master's configuration has.
	isLastResort := !node.InStep && master.Handicap.AffectsClients() && strings.HasPrefix(problem.Unit, names.UnitPrefix)
	if slices.ContainsFunc(node.Faults, isOfUnit) || master.Handicap.IsUnreachable() || isLastResort {
		purposes &^= Move
	}

	return purposes
}

// fitnessClass keeps a refusal from naming a missing unit or a failed start twice.
func fitnessClass(faults []levels.Fault, named Obstacles) class {
	isNew := func(fault levels.Fault) bool {
		return !slices.ContainsFunc(named, func(o Obstacle) bool {
			return fault.Kind == levels.FaultMissing && o.Unit == fault.Name ||
				fault.Kind == levels.FaultStart && o.Kind == levels.ProblemPromoteFailed
		})
	}
	if len(faults) == 0 || slices.ContainsFunc(faults, isNew) {
		return lessFit
	}

	return repeated
}

// ofOthers returns the obstacles that depend on the other nodes.
func (c Cluster) ofOthers(node *levels.NodeView) (list Obstacles) {
	add := func(row class, kind levels.ProblemKind, brief, hold, remedy, details string) {
		problem := levels.NewProblem(kind, hold+"; "+remedy)
		list = append(list, Obstacle{Problem: problem, Brief: brief, Hold: hold, Details: details, purposes: row.purposes()})
	}
	if c.needsUnreachedWitness(node) {
		add(needsMaster, levels.ProblemNoWitness, "does not reach the witness", "it does not reach the witness",
			"to see why, run there: "+advice.Status, advice.Status)
	}
	if c.lacksOpenMajority(node) {
		add(needsMaster, levels.ProblemPortClosed, "reaches no majority by TCP",
			"its port is closed, so too few voters could fetch the cluster state from it", "open it", advice.Status)
	}
	if other := c.stillServing(); other != nil && Reported(node).Kind != levels.ProblemLeftoverUnits {
		add(unelectable, levels.ProblemLeftoverUnits, "takes no role ("+string(levels.ProblemLeftoverUnits)+")",
			string(other.Node)+" "+Reported(other).Text, "find out what blocks the stop, or reboot that node", explain(other))
	}

	return list
}

func explain(node *levels.NodeView) string { return fmt.Sprintf(advice.ExplainNode, node.Node) }
