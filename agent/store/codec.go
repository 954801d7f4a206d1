package store

import (
	"encoding/json"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// eventNames holds one event of each type by its name in the boot log. A name never changes,
// even if the type is renamed: the agent also reads the logs of earlier versions.
func eventNames() map[string]machine.Event {
	return map[string]machine.Event{
		"RoleChanged":            machine.RoleChanged{},
		"MasterProgress":         machine.MasterProgress{},
		"LeadersSeen":            machine.RoleHoldersObserved{},
		"Registered":             machine.Registered{},
		"Unregistered":           machine.Unregistered{},
		"CallbackDone":           machine.CallbackDone{},
		"ComponentHealth":        machine.ComponentHealth{},
		"CancellationSubscribed": machine.CancellationSubscribed{},
		"ClientVanished":         machine.ClientVanished{},
		"BusLost":                machine.BusLost{},
		"MembersObserved":        machine.MembersObserved{},
		"MembersEnded":           machine.MembersEnded{},
		"MemberSettled":          machine.MemberSettled{},
		"WorkFinished":           machine.TaskFinished{},
		"TaskProgressed":         machine.TaskProgressed{},
		"TargetLost":             machine.TargetLost{},
		"ReloadObserved":         machine.ReloadObserved{},
		"ChecksObserved":         machine.ChecksObserved{},
		"NewServicesObserved":    machine.NewServicesObserved{},
		"OperationRequested":     machine.OperationRequested{},
		"RetryRequested":         machine.RetryRequested{},
		"SkipRequested":          machine.SkipRequested{},
		"AbortRequested":         machine.AbortRequested{},
		"SyncRequested":          machine.SyncRequested{},
		"Configured":             machine.Configured{},
		"RoleReleased":           machine.RoleReleased{},
		"PeersObserved":          machine.PeersObserved{},
		"NodesObserved":          machine.NodesObserved{},
		"ClientUnitsObserved":    machine.ClientUnitsObserved{},
		"ResetsCounted":          machine.ResetsCounted{},
		"PauseObserved":          machine.PauseObserved{},
		"InterruptionObserved":   machine.InterruptionObserved{},
		"EndPlanned":             machine.EndPlanned{},
		"SwitchoverRefused":      machine.SwitchoverRefused{},
		"Ticked":                 machine.Ticked{},
		"Resumed":                machine.Resumed{},
	}
}

// Codec converts events to JSON and back. It is safe for concurrent use.
type Codec struct {
	types map[string]reflect.Type
	names map[reflect.Type]string
}

// NewCodec returns a codec for all event types.
func NewCodec() *Codec {
	c := &Codec{types: map[string]reflect.Type{}, names: map[reflect.Type]string{}}
	for name, event := range eventNames() {
		c.types[name] = reflect.TypeOf(event)
		c.names[reflect.TypeOf(event)] = name
	}

	return c
}

// logRecord is the JSON of one line of the log.
type logRecord[E any] struct {
	Serial uint64         `json:"serial"`
	Now    levels.Instant `json:"now"`
	Kind   string         `json:"kind"`
	Event  E              `json:"event"`
}

// Normal returns the event as a replay would read it, so that a replay gives the same state. It replaces invalid UTF-8,
// and returns an error for a value without a JSON form.
func (c *Codec) Normal(event machine.Event) (machine.Event, error) {
	if done, ok := event.(machine.CallbackDone); ok && utf8.ValidString(string(done.Client)) && utf8.ValidString(done.Message) {
		return event, nil // the most frequent event; JSON does not change it
	}
	body, err := json.Marshal(event)
	if err == nil {
		event, err = c.decodeBody(c.names[reflect.TypeOf(event)], body)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s", levels.ErrInvalid, err.Error())
	}

	return event, nil
}

func (c *Codec) encode(event LoggedEvent) ([]byte, error) {
	return json.Marshal(logRecord[any]{
		Serial: event.Serial, Now: event.Now, Kind: c.names[reflect.TypeOf(event.Event)], Event: event.Event,
	})
}

func (c *Codec) decode(line []byte) (LoggedEvent, error) {
	var record logRecord[json.RawMessage]
	if err := json.Unmarshal(line, &record); err != nil {
		return LoggedEvent{}, err
	}
	event, err := c.decodeBody(record.Kind, record.Event)

	return LoggedEvent{Serial: record.Serial, Now: record.Now, Event: event}, err
}

func (c *Codec) decodeBody(kind string, body []byte) (machine.Event, error) {
	typ, known := c.types[kind]
	if !known {
		return nil, fmt.Errorf("event kind %q is unknown", kind)
	}
	value := reflect.New(typ)
	if err := json.Unmarshal(body, value.Interface()); err != nil {
		return nil, err
	}
	return value.Elem().Interface().(machine.Event), nil // all types come from eventNames
}
