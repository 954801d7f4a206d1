package dbusapi

import (
	"context"
	"fmt"

	"github.com/godbus/dbus/v5"
)

// These events have no signal of the agent.
const (
	// EventAgentLost: the agent's name has no owner, or a new one.
	EventAgentLost = "AgentLost"
	// EventAgentFound: the agent's name has an owner. Read the status again.
	EventAgentFound = "AgentFound"
	// EventMissed: events were dropped because the reader was too slow. Read the status again.
	EventMissed = "Missed"
	// EventPropertiesChanged has the fields path, interface and changed.
	EventPropertiesChanged = "PropertiesChanged"
)

// Event is a signal that the agent sends to all clients.
type Event struct {
	// Name is the name of the signal or one of the constants above.
	Name string
	// Fields are the arguments by their names in the interface description. An a{sv} is a
	// map[string]any.
	Fields map[string]any
}

// subscription is one reader of events. The client's lock guards it.
type subscription struct {
	// events has room for maxEvents. It is closed under the lock when the subscription is removed.
	events chan Event
	missed bool
	names  map[string][]string
}

// Events returns a channel with all events from now on. The channel is closed when ctx ends, the
// client is closed or the bus is lost. If the reader is too slow, events are dropped and replaced
// by one EventMissed.
func (c *Client) Events(ctx context.Context) (<-chan Event, error) {
	link, err := c.current()
	if err != nil {
		return nil, err
	}
	names, err := signalArguments(ManagerInterface)
	if err != nil {
		return nil, err
	}
	s := &subscription{events: make(chan Event, maxEvents), names: names}
	c.mu.Lock()
	matched := link.eventsMatched
	c.subscriptions[s] = true
	c.mu.Unlock()
	if !matched {
		err = link.conn.AddMatchSignalContext(ctx, dbus.WithMatchSender(c.busName), dbus.WithMatchPathNamespace(RootPath))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && c.link != link {
		err = ErrNoBus
	}
	if err != nil {
		c.endSubscription(s)

		return nil, fmt.Errorf("subscribe to events: %w", decodeError(err))
	}
	link.eventsMatched = true
	context.AfterFunc(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.endSubscription(s)
	})

	return s.events, nil
}

// endSubscription removes a subscription and closes its channel. The caller must hold the lock.
func (c *Client) endSubscription(s *subscription) {
	if c.subscriptions[s] {
		delete(c.subscriptions, s)
		close(s.events)
	}
}

// publishEvent sends an event to every subscription. The caller must hold the lock.
func (c *Client) publishEvent(event Event) {
	for s := range c.subscriptions {
		s.put(event)
	}
}

func (s *subscription) put(event Event) {
	// The last place is reserved for EventMissed.
	if len(s.events) >= cap(s.events)-1 {
		s.missed = true

		return
	}
	if s.missed {
		s.missed = false
		s.events <- Event{Name: EventMissed}
	}
	s.events <- event
}

// publishSignal converts a broadcast signal to an event. The caller must hold the lock.
func (c *Client) publishSignal(iface, name string, signal *dbus.Signal) {
	for s := range c.subscriptions {
		switch {
		case iface == propertiesInterface && name == EventPropertiesChanged && len(signal.Body) == 3:
			s.put(Event{Name: name, Fields: map[string]any{
				"path": string(signal.Path), "interface": plainValue(signal.Body[0]), "changed": plainValue(signal.Body[1]),
			}})
		case iface == ManagerInterface && len(s.names[name]) == len(signal.Body):
			fields := make(map[string]any, len(signal.Body))
			for index, argument := range s.names[name] {
				fields[argument] = plainValue(signal.Body[index])
			}
			s.put(Event{Name: name, Fields: fields})
		}
	}
}

// plainValue converts the types of godbus to plain Go types.
func plainValue(value any) any {
	switch v := value.(type) {
	case dbus.Variant:
		return plainValue(v.Value())
	case dbus.ObjectPath:
		return string(v)
	case map[string]dbus.Variant:
		fields := make(map[string]any, len(v))
		for key, inner := range v {
			fields[key] = plainValue(inner)
		}

		return fields
	default:
		return value
	}
}
