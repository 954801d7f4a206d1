package dbusapi

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
)

func TestOnlyAClientThatDoesNotReadIsSilent(t *testing.T) {
	t.Parallel()
	var bus *testBus
	if os.Geteuid() == 0 { // only root can serve under the installed policy
		bus = startSystemBus(t)
	} else {
		bus = startBus(t, privatebus.Open)
	}
	server := bus.serve(t, newFakeAgent())
	reading := bus.connectAsNobody(t)
	deaf := bus.connectAsNobody(t, dbus.WithIncomingInterceptor(func(message *dbus.Message) {
		if message.Type == dbus.TypeMethodCall {
			message.Type = 0
		}
	}))
	for _, client := range []string{reading.Names()[0], ":1.999"} {
		if server.IsSilent(testContext(t), levels.ClientID(client)) {
			t.Errorf("%s, which answers or has gone, is silent", client)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if !server.IsSilent(ctx, levels.ClientID(deaf.Names()[0])) {
		t.Error("a client that does not answer is not silent")
	}
}
