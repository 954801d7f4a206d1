package dbusapi

import (
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
)

// TestListObstacles plans an operation that is allowed, refused or impossible.
func TestListObstacles(t *testing.T) {
	typed := levels.NewProblem(levels.ProblemUnitDetached, "any words", "cssc attach db.service").WithNode("n2").WithUnit("db.service")
	typed.Forceable = true
	for _, c := range []struct {
		name    string
		planned error
		want    []levels.Problem
		wantErr error
	}{
		{name: "allowed"},
		{name: "refused", planned: fmt.Errorf("switchover: %w", levels.Refuse(typed)), want: []levels.Problem{typed}},
		{name: "another operation", planned: levels.ErrOperationInProgress, wantErr: levels.ErrOperationInProgress},
	} {
		t.Run(c.name, func(t *testing.T) {
			bus, agent := startBus(t, privatebus.Open), newFakeAgent()
			agent.fail["Operation"] = c.planned
			bus.serve(t, agent)
			got, err := bus.client(t).ListObstacles(testContext(t), OperationRequest{Kind: levels.OperationSwitchover})
			if !reflect.DeepEqual(got, c.want) || !errors.Is(err, c.wantErr) {
				t.Errorf("got %+v, %v; want %+v, %v", got, err, c.want, c.wantErr)
			}
			if started := agent.now().Operations; len(started) > 0 {
				t.Errorf("it has started %+v", started)
			}
		})
	}
}

// TestDiagnosisIsAProperty reads a problem whose text is not valid on the bus.
func TestDiagnosisIsAProperty(t *testing.T) {
	bus, server := start(t)
	server.agent.update(func(s *Status) {
		s.Diagnosis = []levels.Problem{levels.NewProblem(levels.ProblemMemberFailed, "bad\x00text", "cssc sync").WithNode("n1").WithUnit("a.service")}
	})
	body, name, text := ask(t, bus.Connect(t), RootPath, propertiesInterface+".Get", ManagerInterface, "Diagnosis")
	if name != "" {
		t.Fatalf("%s: %s", name, text)
	}
	const want = "[[member-failed error n1 a.service bad?text [cssc sync] false]]"
	if got := fmt.Sprint(body[0].(dbus.Variant).Value()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
