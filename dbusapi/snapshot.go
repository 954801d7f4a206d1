package dbusapi

import (
	"encoding/json"
	"fmt"
	"reflect"
	"sync"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// snapshot is a published status with its JSON document, which is created on demand. It never
// changes.
type snapshot struct {
	*Status
	json func() (string, error)
}

func newSnapshot(status *Status) *snapshot {
	return &snapshot{Status: status, json: sync.OnceValues(func() (string, error) {
		data, err := json.Marshal(status.Document())
		if err != nil {
			return "", fmt.Errorf("write status: %w", err)
		}

		return string(data), nil
	})}
}

// dynamicObject returns the object of a node, an operation or a registration.
func (s *snapshot) dynamicObject(path dbus.ObjectPath) (object, bool) {
	if id, valid := parseNumberedPath(path, operationPrefix); valid {
		return leafObject(OperationInterface, operationProperties(),
			lists.FindPointer(s.Operations, func(o *levels.OperationView) bool { return uint64(o.ID) == id }))
	}
	if id, valid := parseNumberedPath(path, registrationPrefix); valid {
		return leafObject(RegistrationInterface, registrationProperties(),
			lists.FindPointer(s.Registrations, func(r *levels.Registration) bool { return uint64(r.ID) == id }))
	}

	return leafObject(NodeInterface, nodeProperties(),
		lists.FindPointer(s.Nodes, func(n *levels.NodeView) bool { return NodePath(n.Node) == path }))
}

// leafObject returns an object without children, and whether it exists.
func leafObject[T any](iface string, table []property[T], of *T) (object, bool) {
	return object{
		iface:      iface,
		children:   func() []string { return nil },
		properties: func() map[string]dbus.Variant { return readProperties(table, of) },
	}, of != nil
}

// property describes one property of an interface. It has the type of the value that get returns.
type property[T any] struct {
	name string
	// emits is the value of the EmitsChangedSignal annotation: "true", "const" or "false".
	emits string
	get   func(of *T) any
}

func readProperties[T any](table []property[T], of *T) map[string]dbus.Variant {
	values := make(map[string]dbus.Variant, len(table))
	for _, row := range table {
		values[row.name] = dbus.MakeVariant(row.get(of))
	}

	return values
}

// changedProperties returns the properties that differ and whose changes are signalled.
func changedProperties[T any](table []property[T], before, after *T) map[string]dbus.Variant {
	changed := map[string]dbus.Variant{}
	for index := range table {
		row := &table[index]
		if row.emits != "true" {
			continue
		}
		if now := row.get(after); !reflect.DeepEqual(row.get(before), now) {
			changed[row.name] = dbus.MakeVariant(now)
		}
	}

	return changed
}

func managerProperties() []property[Status] {
	return []property[Status]{
		{"Node", "true", func(s *Status) any { return string(s.Node) }},
		{"Cluster", "true", func(s *Status) any { return s.Cluster }},
		{"Version", "const", func(s *Status) any { return s.Version }},
		{"State", "true", func(s *Status) any { return s.State.String() }},
		{"Role", "true", func(s *Status) any { return s.Role.String() }},
		{"Term", "true", func(s *Status) any { return uint64(s.Term) }},
		{"Master", "true", func(s *Status) any { return string(s.Master) }},
		{"Vice", "true", func(s *Status) any { return string(s.Vice) }},
		{"Qualified", "true", func(s *Status) any { return s.Qualified }},
		{"Ready", "true", func(s *Status) any { return s.Ready }},
		{"MasterIsReady", "true", func(s *Status) any { return s.MasterReady }},
		{"Quorate", "true", func(s *Status) any { return s.Quorate }},
		{"Headless", "true", func(s *Status) any { return s.Headless }},
		{"PausedUntilUSec", "true", pausedUntil},
		{"LeaseRemainingUSec", "false", func(s *Status) any { return s.LeaseRemaining }},
		{"Sequence", "true", func(s *Status) any {
			return ofRun(s, "", func(r *levels.RunView) string { return r.Sequence.String() })
		}},
		{"Level", "true", func(s *Status) any { return ofRun(s, 0, func(r *levels.RunView) int32 { return int32(r.Level) }) }},
		{"Phase", "true", func(s *Status) any { return ofRun(s, "", func(r *levels.RunView) string { return r.Phase.String() }) }},
		{"Reason", "true", func(s *Status) any { return ofRun(s, "", func(r *levels.RunView) string { return r.Reason }) }},
		{"Run", "true", func(s *Status) any { return ofRun(s, 0, func(r *levels.RunView) uint64 { return uint64(r.Run) }) }},
		{"ReachedLevel", "true", func(s *Status) any { return levelText(s.Reached, s.ReachedAny) }},
		{"LostTargets", "true", func(s *Status) any { return lists.Map(s.LostTargets, levels.Target.String) }},
		{"Problems", "true", func(s *Status) any { return append([]string{}, s.Problems...) }},
		{"Diagnosis", "true", func(s *Status) any { return problemRows(s.Diagnosis) }},
		{"ConfigHash", "true", func(s *Status) any { return s.ConfigHash }},
		{"NeedReload", "true", func(s *Status) any { return s.NeedReload }},
		{"Election", "true", func(s *Status) any { return s.Election }},
		{"Why", "true", func(s *Status) any { return printable(s.Why) }},
		{"WhyKind", "true", func(s *Status) any { return string(s.WhyKind) }},
		{"Voters", "true", func(s *Status) any { return uint32(max(0, s.Voters)) }},
		{"VotersHeard", "true", func(s *Status) any { return uint32(max(0, s.VotersHeard)) }},
	}
}

func ofRun[T any](s *Status, none T, get func(*levels.RunView) T) T {
	if s.Run == nil {
		return none
	}

	return get(s.Run)
}

func levelText(level levels.Level, counts bool) string {
	if !counts {
		return ""
	}

	return level.String()
}

func nodeProperties() []property[levels.NodeView] {
	return []property[levels.NodeView]{
		{"Name", "const", func(n *levels.NodeView) any { return string(n.Node) }},
		{"State", "true", func(n *levels.NodeView) any { return n.State.String() }},
		{"Role", "true", func(n *levels.NodeView) any { return n.Role.String() }},
		{"Term", "true", func(n *levels.NodeView) any { return uint64(n.Term) }},
		{"Eligible", "true", func(n *levels.NodeView) any { return n.Eligible }},
		{"Qualified", "true", func(n *levels.NodeView) any { return n.Qualified }},
		{"Self", "const", func(n *levels.NodeView) any { return n.Self }},
		{"Address", "true", func(n *levels.NodeView) any { return n.Address }},
		{"Vote", "true", func(n *levels.NodeView) any { return n.Vote }},
		{"Alive", "true", func(n *levels.NodeView) any { return n.Alive }},
		{"HeardUSec", "false", func(n *levels.NodeView) any { return micros(n.Heard) }},
		{"ReachedLevel", "true", func(n *levels.NodeView) any { return levelText(n.Reached, n.ReachedAny) }},
		{"Version", "true", func(n *levels.NodeView) any { return printable(n.Version) }},
		{"ConfigHash", "true", func(n *levels.NodeView) any { return printable(n.ConfigHash) }},
		{"InStep", "true", func(n *levels.NodeView) any { return n.InStep }},
		{"Differs", "true", func(n *levels.NodeView) any { return append([]string{}, n.Differs...) }},
		{"Why", "true", func(n *levels.NodeView) any { return printable(n.Why) }},
		{"WhyKind", "true", func(n *levels.NodeView) any { return printable(string(n.Problem.Kind)) }},
	}
}

func operationProperties() []property[levels.OperationView] {
	return []property[levels.OperationView]{
		{"Id", "const", func(o *levels.OperationView) any { return uint64(o.ID) }},
		{"Kind", "const", func(o *levels.OperationView) any { return o.Kind.String() }},
		{"Node", "const", func(o *levels.OperationView) any { return string(o.Node) }},
		{"Mode", "const", func(o *levels.OperationView) any { return o.Mode.String() }},
		{"To", "const", func(o *levels.OperationView) any { return string(o.To) }},
		{"By", "const", func(o *levels.OperationView) any { return o.By }},
		{"RequestReason", "const", func(o *levels.OperationView) any { return o.Reason }},
		{"Step", "true", func(o *levels.OperationView) any { return o.Step }},
		{"Result", "true", func(o *levels.OperationView) any { return o.Result.String() }},
		{"Error", "true", func(o *levels.OperationView) any { return o.Error }},
		{"StartedUSec", "const", func(o *levels.OperationView) any { return micros(o.Started) }},
		{"EndedUSec", "true", func(o *levels.OperationView) any { return micros(o.Ended) }},
	}
}

func registrationProperties() []property[levels.Registration] {
	return []property[levels.Registration]{
		{"Id", "const", func(r *levels.Registration) any { return uint64(r.ID) }},
		{"Component", "const", func(r *levels.Registration) any { return r.Component }},
		{"Sequence", "const", func(r *levels.Registration) any { return r.SequenceWord() }},
		{"Level", "const", func(r *levels.Registration) any { return int32(r.Position.Level) }},
		{"Client", "const", func(r *levels.Registration) any { return string(r.Client) }},
		{"Unit", "const", func(r *levels.Registration) any { return r.Unit }},
		{"TimeoutUSec", "const", func(r *levels.Registration) any { return uint64(r.Timeout.Microseconds()) }},
		{"OnFailure", "const", func(r *levels.Registration) any { return r.OnFailure.String() }},
	}
}

// micros converts a time of the boot-time clock to microseconds.
func micros(instant levels.Instant) uint64 { return uint64(max(0, int64(instant))) / 1000 }
