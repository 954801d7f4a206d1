package dbusapi

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
)

func TestStartServicePassesTheReason(t *testing.T) {
	bus, agent := startBus(t, privatebus.Open), newFakeAgent()
	bus.serve(t, agent)
	want := levels.ServiceRequest{Node: "n2", Unit: "web.service", Restart: true, Reason: "new certificates"}
	var got levels.ServiceRequest
	agent.setHook(func(call string, subject any) {
		if call == "StartService" {
			agent.mu.Lock()
			defer agent.mu.Unlock()
			got = subject.(levels.ServiceRequest)
		}
	})
	err := bus.client(t).StartService(t.Context(), want)
	agent.mu.Lock()
	defer agent.mu.Unlock()
	if want.By = got.By; err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
