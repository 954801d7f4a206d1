package clusterops

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/cssc-ha/cssc/integration/scenario"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestScenarios runs the cases of testdata/scenarios against the machine of one node. The output shows
// the actions after each command and the final state. Invariants are checked after every step.
func TestScenarios(t *testing.T) {
	t.Parallel()
	scenario.Run(t, "testdata/scenarios", "", 120, runCase)
}

// scenarioRunner executes the commands of one case.
type scenarioRunner struct {
	t       *testing.T
	machine *Machine
	config  Config
	cluster Cluster
	now     levels.Instant
	wake    levels.Instant
	boot    int
	saved   []byte
	out     strings.Builder
}

func runCase(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	limits := DefaultLimits(10 * time.Minute)
	s := &scenarioRunner{t: t, config: Config{Self: "n1", Limits: limits}, now: levels.Instant(time.Minute), boot: 1}
	nodes, master := 3, levels.NodeID("n1")
	for _, arg := range d.CmdArgs[1:] {
		value := strings.Join(arg.Vals, ",")
		switch arg.Key {
		case "nodes":
			nodes = s.number(value)
		case "self":
			s.config.Self = levels.NodeID(value)
		case "master":
			master = levels.NodeID(value)
		case "replicas":
			s.cluster.HasReplicas = true
		case "hold":
			s.config.Hold = true
		default:
			d.Fatalf(t, "unknown option %s", arg.Key)
		}
	}
	for i := range nodes {
		role := levels.RoleSpare
		if i < 2 {
			role = levels.RoleMaster + levels.Role(i)
		}
		s.cluster.Nodes = append(s.cluster.Nodes, Node{
			Node: levels.NodeID(fmt.Sprintf("n%d", i+1)), Vote: true, Eligible: true, Alive: true, State: levels.StateUp,
			Role: role, Qualified: true, InStep: true, Incarnation: fmt.Sprintf("n%d-1", i+1),
		})
	}
	s.cluster.Master, s.cluster.Ready = master, true
	s.cluster.IsMaster = master == s.config.Self
	s.begin()
	for _, line := range scenario.Lines(d.Input) {
		s.print("> %s", line)
		s.line(line)
	}
	s.print("= %s", strings.ReplaceAll(strings.TrimSpace(s.machine.Describe()), "\n", "\n= "))

	return s.out.String()
}

// begin creates the machine, as after a start of the agent.
func (s *scenarioRunner) begin() {
	options := Options{Config: s.config, Incarnation: fmt.Sprintf("%s-%d", s.config.Self, s.boot)}
	if s.saved != nil {
		options.Plan = &Plan{}
		s.must(json.Unmarshal(s.saved, options.Plan))
	}
	s.machine = New(options)
	s.step(ClusterObserved{s.cluster})
}

func (s *scenarioRunner) print(format string, args ...any) { fmt.Fprintf(&s.out, format+"\n", args...) }

func (s *scenarioRunner) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scenarioRunner) number(text string) int {
	s.t.Helper()
	number, err := strconv.Atoi(text)
	s.must(err)

	return number
}

// line executes one command with its plain and key=value arguments.
func (s *scenarioRunner) line(line string) {
	s.t.Helper()
	list := scenario.Words(line)
	plain, named := scenario.Arguments(list[1:])
	first := ""
	if len(plain) > 0 {
		first = plain[0]
	}
	switch list[0] {
	case "request":
		s.step(OperationRequested{
			RequestID: RequestID(s.number(first)), Request: s.request(plain[1], plain, named), Coordinator: levels.NodeID(named["coordinator"]),
		})
	case "ended":
		s.step(OperationEnded{Number: s.operation(first), Result: result(plain, named), Error: named["failed"]})
	case "cluster-shutdown", "rolling-reboot":
		s.step(ClusterOperationRequested{Request: s.request(list[0], plain, named), Number: 100, Survey: survey(named)})
	case "returned":
		s.step(ReturnReplied{ID: ItemRequestID(s.number(first)), Why: named["why"], HasFailed: slices.Contains(plain, "failed")})
	case "item-replied":
		s.step(s.itemReplied(plain, named))
	case "item-ended":
		s.step(ItemEnded{ID: ItemRequestID(s.number(first)), Result: result(plain, named), Error: named["failed"]})
	default:
		s.clusterLine(list[0], plain, named)
	}
}

func (s *scenarioRunner) clusterLine(command string, plain []string, named map[string]string) {
	s.t.Helper()
	first := ""
	if len(plain) > 0 {
		first = plain[0]
	}
	switch command {
	case "node":
		for id := range strings.SplitSeq(first, ",") {
			s.change(s.node(id), plain[1:], named)
		}
		s.step(ClusterObserved{s.cluster})
	case "master":
		s.cluster.Master = levels.NodeID(first)
		s.cluster.IsMaster = s.cluster.Master == s.config.Self && !slices.Contains(plain, "ceasing")
		s.cluster.Ready = !slices.Contains(plain, "unready")
		s.cluster.Unserved = map[bool]string{true: "check web fails"}[slices.Contains(plain, "unserved")]
		s.step(ClusterObserved{s.cluster})
	case "demoted":
		s.node(string(s.config.Self)).State = levels.StateShuttingDown
		s.cluster.AwaitsStandbys, s.cluster.StillRunning = true, strings.Fields(named["running"])
		s.cluster.HasLeftovers = slices.Contains(plain, "leftovers")
		s.step(ClusterObserved{s.cluster})
	case "headless":
		s.cluster.Master, s.cluster.IsMaster = "", false
		s.step(ClusterObserved{s.cluster})
	case "tick":
		duration, err := time.ParseDuration(first)
		s.must(err)
		s.now = s.now.Add(duration)
		s.step(Ticked{})
	case "wake":
		s.print("  after %v", s.wake.Sub(s.now))
		s.now = max(s.now, s.wake)
		s.step(Ticked{})
	case "restart":
		s.begin()
	case "boot":
		s.boot++
		s.now = levels.Instant(time.Second)
		self := s.node(string(s.config.Self))
		self.Incarnation, self.State, self.Alive = fmt.Sprintf("%s-%d", s.config.Self, s.boot), levels.StateJoining, true
		s.begin()
	case "describe":
		s.print("  %s", strings.ReplaceAll(strings.TrimSpace(s.machine.Describe()), "\n", "\n  "))
	default:
		s.t.Fatalf("unknown command %q", command)
	}
}

func (s *scenarioRunner) node(id string) *Node {
	for i := range s.cluster.Nodes {
		if s.cluster.Nodes[i].Node == levels.NodeID(id) {
			return &s.cluster.Nodes[i]
		}
	}
	s.t.Fatalf("no node %q", id)

	return nil
}

// change applies state changes and settings to a node.
func (s *scenarioRunner) change(node *Node, plain []string, named map[string]string) {
	for _, change := range plain {
		switch change {
		case "current": // gossip reports the node as alive again
			node.Alive, node.Stale = true, false
		case "stopping":
			node.State = levels.StateShuttingDown
		case "leaving":
			node.State = levels.StateLeaving
		case "left":
			node.Alive, node.Left, node.State, node.Operation, node.Role = false, true, levels.StateLeaving, 0, levels.RoleUnknown
		case "lost":
			node.Alive = false
		case "direct": // the node answers directly, but gossip still reports it as lost
			node.Alive, node.Stale = true, true
		case "booted":
			node.Alive, node.Left, node.State, node.Operation, node.Role = true, false, levels.StateInitializing, 0, levels.RoleSpare
			node.Stale = false
			_, number, _ := strings.Cut(node.Incarnation, "-")
			boot, _ := strconv.Atoi(number)
			node.Incarnation = fmt.Sprintf("%s-%d", node.Node, boot+1)
		case "up":
			node.Alive, node.Left, node.State, node.Operation, node.Step = true, false, levels.StateUp, 0, ""
		case "idle":
			node.Operation, node.Number, node.Step = 0, 0, ""
		case "novote":
			node.Vote = false
		case "faulty":
			node.Faults++
		case "drifted":
			node.InStep = false
		case "unlocked":
			node.Qualified = true
		case "leads-group":
			node.LeadsGroup = true
		case "locked":
			node.Qualified, node.Role = false, levels.RoleOffline
		default:
			s.t.Fatalf("unknown node state %q", change)
		}
	}
	node.Held = named["held"]
	if text := named["role"]; text != "" {
		role, err := levels.ParseRole(text)
		s.must(err)
		node.Role, node.Eligible = role, role != levels.RoleNone
	}
	if text := named["operation"]; text != "" {
		kind, err := levels.ParseOperationKind(text)
		s.must(err)
		node.Operation, node.Number, node.Step = kind, s.operation(named["number"]), named["step"]
	}
}

func (s *scenarioRunner) request(kind string, plain []string, named map[string]string) machine.OperationRequested {
	r := machine.OperationRequested{
		By: "uid 0", Reason: named["reason"], Force: slices.Contains(plain, "force"), Unit: named["run"],
		Cancels: slices.Contains(plain, "cancel"),
		DryRun:  slices.Contains(plain, "dry-run"), CallbacksOnly: slices.Contains(plain, "callbacks-only"),
	}
	r.Kind, _ = levels.ParseOperationKind(kind)
	if text := named["mode"]; text != "" {
		mode, err := levels.ParseMode(text)
		s.must(err)
		r.Mode = mode
	}
	if by := named["by"]; by != "" {
		r.By = by
	}

	return r
}

func (s *scenarioRunner) operation(text string) levels.OperationID {
	if text == "" {
		return 0
	}

	return levels.OperationID(s.number(text))
}

// survey awaits the same checks on the nodes n1 to n3.
func survey(named map[string]string) *Survey {
	if named["checks"] == "" {
		return nil
	}
	checks := strings.Split(named["checks"], ",")

	return &Survey{Checks: map[levels.NodeID][]string{"n1": checks, "n2": checks, "n3": checks}}
}

func result(plain []string, named map[string]string) levels.OperationResult {
	switch {
	case named["failed"] != "":
		return levels.ResultFailed
	case slices.Contains(plain, "canceled"):
		return levels.ResultCanceled
	default:
		return levels.ResultDone
	}
}

func (s *scenarioRunner) itemReplied(plain []string, named map[string]string) ItemReplied {
	replied := ItemReplied{ID: ItemRequestID(s.number(plain[0])), Number: s.operation(named["accepted"]), Incarnation: named["boot"]}
	switch {
	case named["rejected"] != "":
		replied.Answer, replied.Error = ItemRejected, named["rejected"]
	case named["unanswered"] != "":
		replied.Answer, replied.Error = ItemUnanswered, named["unanswered"]
	}

	return replied
}

// step applies one event, prints the actions and checks the invariants.
func (s *scenarioRunner) step(event Event) {
	s.t.Helper()
	result := s.machine.Step(s.now, event)
	s.wake = result.Wake
	if result.Err != nil {
		s.print("  error: %v", result.Err)
	}
	for _, line := range result.Plan {
		s.print("  plan: %s", line)
	}
	for _, action := range result.Actions {
		if persist, ok := action.(PersistPlan); ok {
			s.persist(persist)
		}
		s.print("  %s", actionText(action))
	}
	if err := s.machine.Check(); err != nil {
		s.t.Fatalf("%v after %T\n%s", err, event, s.out.String())
	}
	if result.Wake != 0 && result.Wake <= s.now {
		s.t.Fatalf("wake %v is not after %v\n%s", result.Wake, s.now, s.out.String())
	}
}

func (s *scenarioRunner) persist(action PersistPlan) {
	s.saved = nil
	if action.Plan != nil {
		text, err := json.Marshal(action.Plan)
		s.must(err)
		s.saved = text
	}
}
