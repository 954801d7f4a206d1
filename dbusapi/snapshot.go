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
		return leafObject(OperationInterface, operationProperties,
			lists.FindPointer(s.Operations, func(o *levels.OperationView) bool { return uint64(o.ID) == id }))
	}
	if id, valid := parseNumberedPath(path, registrationPrefix); valid {
		return leafObject(RegistrationInterface, registrationProperties,
			lists.FindPointer(s.Registrations, func(r *levels.Registration) bool { return uint64(r.ID) == id }))
	}

	return leafObject(NodeInterface, nodeProperties,
		lists.FindPointer(s.Nodes, func(n *levels.NodeView) bool { return NodePath(n.Node) == path }))
}

// leafObject returns an object without children, and whether it exists.
func leafObject[T any](iface string, list func(*T) []property, of *T) (object, bool) {
	return object{
		iface:      iface,
		children:   func() []string { return nil },
		properties: func() map[string]dbus.Variant { return readProperties(list(of)) },
	}, of != nil
}

// property is one property of an object. It has the type of its value.
type property struct {
	name string
	// emits is the value of the EmitsChangedSignal annotation: "true", "const" or "false".
	emits string
	value any
}

func readProperties(table []property) map[string]dbus.Variant {
	values := make(map[string]dbus.Variant, len(table))
	for _, row := range table {
		values[row.name] = dbus.MakeVariant(row.value)
	}

	return values
}

// changedProperties returns the properties that differ and whose changes are signalled.
func changedProperties(before, after []property) map[string]dbus.Variant {
	changed := map[string]dbus.Variant{}
	for index, now := range after {
		if now.emits == "true" && !reflect.DeepEqual(before[index].value, now.value) {
			changed[now.name] = dbus.MakeVariant(now.value)
		}
	}

	return changed
}

func managerProperties(s *Status) []property {
	var run levels.RunView
	var sequence, phase string
	if s.Run != nil {
		run = *s.Run
		sequence = run.Sequence.String()
		phase = run.Phase.String()
	}

	return []property{
		{"Node", "true", string(s.Node)},
		{"Cluster", "true", s.Cluster},
		{"Version", "const", s.Version},
		{"State", "true", s.State.String()},
		{"Role", "true", s.Role.String()},
		{"Term", "true", uint64(s.Term)},
		{"Master", "true", string(s.Master)},
		{"Vice", "true", string(s.Vice)},
		{"Qualified", "true", s.Qualified},
		{"Ready", "true", s.Ready},
		{"MasterIsReady", "true", s.MasterReady},
		{"Quorate", "true", s.Quorate},
		{"Headless", "true", s.Headless},
		{"PausedUntilUSec", "true", pausedUntil(s)},
		{"LeaseRemainingUSec", "false", s.LeaseRemaining},
		{"Sequence", "true", sequence},
		{"Level", "true", int32(run.Level)},
		{"Phase", "true", phase},
		{"Reason", "true", run.Reason},
		{"Run", "true", uint64(run.Run)},
		{"ReachedLevel", "true", levelText(s.Reached, s.ReachedAny)},
		{"LostTargets", "true", lists.Map(s.LostTargets, levels.Target.String)},
		{"Problems", "true", append([]string{}, s.Problems...)},
		{"Diagnosis", "true", problemRows(s.Diagnosis)},
		{"ConfigHash", "true", s.ConfigHash},
		{"NeedReload", "true", s.NeedReload},
		{"Election", "true", s.Election},
		{"Why", "true", printable(s.Why)},
		{"WhyKind", "true", string(s.WhyKind)},
		{"Voters", "true", uint32(max(0, s.Voters))},
		{"VotersHeard", "true", uint32(max(0, s.VotersHeard))},
	}
}

func levelText(level levels.Level, counts bool) string {
	if !counts {
		return ""
	}

	return level.String()
}

func nodeProperties(n *levels.NodeView) []property {
	return []property{
		{"Name", "const", string(n.Node)},
		{"State", "true", n.State.String()},
		{"Role", "true", n.Role.String()},
		{"Term", "true", uint64(n.Term)},
		{"Eligible", "true", n.Eligible},
		{"Qualified", "true", n.Qualified},
		{"Self", "const", n.Self},
		{"Address", "true", n.Address},
		{"Vote", "true", n.Vote},
		{"Alive", "true", n.Alive},
		{"HeardUSec", "false", micros(n.Heard)},
		{"ReachedLevel", "true", levelText(n.Reached, n.ReachedAny)},
		{"Version", "true", printable(n.Version)},
		{"ConfigHash", "true", printable(n.ConfigHash)},
		{"InStep", "true", n.InStep},
		{"Differs", "true", append([]string{}, n.Differs...)},
		{"Why", "true", printable(n.Why)},
		{"WhyKind", "true", printable(string(n.Problem.Kind))},
	}
}

func operationProperties(o *levels.OperationView) []property {
	return []property{
		{"Id", "const", uint64(o.ID)},
		{"Kind", "const", o.Kind.String()},
		{"Node", "const", string(o.Node)},
		{"Mode", "const", o.Mode.String()},
		{"To", "const", string(o.To)},
		{"By", "const", o.By},
		{"RequestReason", "const", o.Reason},
		{"Step", "true", o.Step},
		{"Result", "true", o.Result.String()},
		{"Error", "true", o.Error},
		{"StartedUSec", "const", micros(o.Started)},
		{"EndedUSec", "true", micros(o.Ended)},
	}
}

func registrationProperties(r *levels.Registration) []property {
	return []property{
		{"Id", "const", uint64(r.ID)},
		{"Component", "const", r.Component},
		{"Sequence", "const", r.SequenceWord()},
		{"Level", "const", int32(r.Position.Level)},
		{"Client", "const", string(r.Client)},
		{"Unit", "const", r.Unit},
		{"TimeoutUSec", "const", uint64(r.Timeout.Microseconds())},
		{"OnFailure", "const", r.OnFailure.String()},
	}
}

// micros converts a time of the boot-time clock to microseconds.
func micros(instant levels.Instant) uint64 { return uint64(max(0, int64(instant))) / 1000 }
