package dbusapi

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
)

// objectTree holds all methods and finds the objects. It never changes after its creation. Objects
// that come and go are looked up in the snapshot.
type objectTree struct {
	server  *Server
	methods map[string]*method
	// texts are the interface descriptions for Introspect.
	texts map[string]string
}

func newObjectTree(server *Server, manager []method) (*objectTree, error) {
	s := &objectTree{server: server, methods: map[string]*method{}, texts: map[string]string{}}
	for _, name := range []string{ManagerInterface, NodeInterface, OperationInterface, RegistrationInterface} {
		text, err := interfaceText(name)
		if err != nil {
			return nil, err
		}
		s.texts[name] = text
	}
	all := s.standardMethods()
	all[ManagerInterface] = manager
	for iface, methods := range all {
		for _, m := range methods {
			s.methods[iface+"."+m.name] = &m
		}
	}

	return s, nil
}

// prepare finds the method of a call and checks its arguments.
func (o *objectTree) prepare(c *call) (preparedCall, error) {
	if c.path == oversizePath {
		return preparedCall{}, fmt.Errorf("call %s: %w: a message may have at most %d bytes", c.member, ErrLimit, MaxCall)
	}
	found, exists := o.object(c.path)
	if !exists {
		return preparedCall{}, standardError("UnknownObject", "no object %s", quote(string(c.path)))
	}
	m := o.lookup(found, c)
	if m == nil {
		if c.iface != "" && !found.has(c.iface) {
			return preparedCall{}, standardError("UnknownInterface", "object %s has no interface %s", quote(string(c.path)), quote(c.iface))
		}

		return preparedCall{}, standardError("UnknownMethod", "object %s has no method %s", quote(string(c.path)), quote(c.iface+"."+c.member))
	}
	if err := m.check(c); err != nil {
		return preparedCall{}, err
	}

	prepared, err := m.prepare(c)
	prepared.permission = m.permission

	return prepared, err
}

// lookup finds a method. A call without an interface gets the first one with that name.
func (o *objectTree) lookup(found object, c *call) *method {
	for _, iface := range append([]string{found.iface}, standardInterfaces()...) {
		if m := o.methods[iface+"."+c.member]; m != nil && (c.iface == "" || c.iface == iface) {
			return m
		}
	}

	return nil
}

func standardInterfaces() []string {
	return []string{peerInterface, introspectInterface, propertiesInterface}
}

// object is the content of an object path.
type object struct {
	// iface is its interface besides the standard ones. It is empty for a container.
	iface    string
	children func() []string
	// properties reads the current properties. It is nil for a container.
	properties func() map[string]dbus.Variant
}

func (o object) has(iface string) bool {
	return slices.Contains(standardInterfaces(), iface) || iface != "" && iface == o.iface
}

// object returns the object that currently exists at a path.
func (o *objectTree) object(path dbus.ObjectPath) (object, bool) {
	now := o.server.snapshot.Load()
	text := string(path)
	switch {
	case text == "/" || strings.HasPrefix(RootPath, text+"/"):
		return object{children: func() []string { return []string{nextStep(text, RootPath)} }}, true
	case text == RootPath:
		return object{
			iface:      ManagerInterface,
			children:   func() []string { return []string{"node", "operation", "registration"} },
			properties: func() map[string]dbus.Variant { return readProperties(managerProperties(now.Status)) },
		}, true
	case now == nil:
		return object{}, false
	case text+"/" == nodePrefix:
		return container(now.Nodes, func(n levels.NodeView) string { return busconn.Escape(string(n.Node)) }), true
	case text+"/" == operationPrefix:
		return container(now.Operations, func(o levels.OperationView) string { return fmt.Sprint(o.ID) }), true
	case text+"/" == registrationPrefix:
		return container(now.RequestedRegistrations(), func(r levels.Registration) string { return fmt.Sprint(r.ID) }), true
	default:
		return now.dynamicObject(path)
	}
}

// container returns an object that has a child for each element.
func container[T any](elements []T, name func(T) string) object {
	return object{children: func() []string { return lists.Map(elements, name) }}
}

// nextStep returns the child of parent that leads to path.
func nextStep(parent, path string) string {
	rest := strings.TrimPrefix(strings.TrimPrefix(path, strings.TrimSuffix(parent, "/")), "/")
	step, _, _ := strings.Cut(rest, "/")

	return step
}

// standardMethods returns the methods that every object has, by their interfaces.
func (o *objectTree) standardMethods() map[string][]method {
	read := permission{audience: everyUser}

	return map[string][]method{
		peerInterface: {
			{"Ping", "", read, func(*call) (preparedCall, error) { return immediateCall(nil), nil }},
			{"GetMachineId", "", read, prepareMachineID},
		},
		introspectInterface: {{"Introspect", "", read, o.prepareIntrospect}},
		propertiesInterface: {
			{"Get", "ss", read, o.prepareGet},
			{"GetAll", "s", read, o.prepareGetAll},
			{"Set", "ssv", read, o.prepareSet}, // it always fails
		},
	}
}

func prepareMachineID(*call) (preparedCall, error) {
	data, err := os.ReadFile("/etc/machine-id")
	if err != nil {
		return preparedCall{}, fmt.Errorf("read machine id: %w", err)
	}

	return immediateCall([]any{strings.TrimSpace(string(data))}), nil
}

func (o *objectTree) prepareIntrospect(c *call) (preparedCall, error) {
	found, _ := o.object(c.path)

	return immediateCall([]any{nodeText(o.texts[found.iface], found.children())}), nil
}

// propertiesOf reads the properties for a call of the Properties interface.
func (o *objectTree) propertiesOf(c *call) (map[string]dbus.Variant, error) {
	found, _ := o.object(c.path)
	iface := c.body[0].(string)
	switch {
	case found.properties != nil && (iface == found.iface || iface == ""):
		// Before the first Publish, empty values would look like a node that is down.
		if _, err := o.server.status(); err != nil {
			return nil, err
		}

		return found.properties(), nil
	case found.has(iface):
		return nil, nil
	default:
		return nil, standardError("UnknownInterface", "object %s has no interface %s", quote(string(c.path)), quote(iface))
	}
}

func (o *objectTree) prepareGet(c *call) (preparedCall, error) {
	values, err := o.propertiesOf(c)
	if err != nil {
		return preparedCall{}, err
	}
	name := c.body[1].(string)
	value, exists := values[name]
	if !exists {
		return preparedCall{}, standardError("UnknownProperty", "object %s has no property %s", quote(string(c.path)), quote(name))
	}

	return immediateCall([]any{value}), nil
}

func (o *objectTree) prepareGetAll(c *call) (preparedCall, error) {
	values, err := o.propertiesOf(c)

	return immediateCall([]any{values}), err
}

// prepareSet always fails, because every property is read-only.
func (o *objectTree) prepareSet(c *call) (preparedCall, error) {
	if _, err := o.prepareGet(c); err != nil {
		return preparedCall{}, err
	}

	return preparedCall{}, standardError("PropertyReadOnly", "property %s cannot be set", c.body[1])
}

// status returns the published status, or ErrTryAgain before the first Publish.
func (s *Server) status() (*snapshot, error) {
	if now := s.snapshot.Load(); now != nil {
		return now, nil
	}

	return nil, fmt.Errorf("read status: %w: the agent is starting", levels.ErrTryAgain)
}
