package dbusapi

import (
	"errors"
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/internal/port/busport"
)

// TestReleasedBackendRefusesLaterMethods checks that no call reaches an extension that the backend lacks.
func TestReleasedBackendRefusesLaterMethods(t *testing.T) {
	t.Parallel()
	agent := newFakeAgent()
	server := New(Options{Backend: struct {
		Backend
		PauseBackend
	}{agent, agent}})
	members := map[string][]string{
		"Checkpoint": {"GetCheckpoint"}, "InSync": {"GetInSync"}, "ChangeInSync": {"AddInSync", "RemoveInSync", "DeleteInSync"},
		"Pause": {}, "Resume": {}, "EndCompat": {},
	}
	for later := range reflect.TypeFor[busport.Backend]().Methods() {
		names, isListed := members[later.Name]
		if _, isReleased := reflect.TypeFor[Backend]().MethodByName(later.Name); !isReleased && !isListed {
			names = []string{later.Name}
		}
		for _, name := range names {
			if _, err := server.objects.methods[ManagerInterface+"."+name].prepare(&call{member: name}); !errors.Is(err, ErrUnknownCall) {
				t.Errorf("%s: got %v, want ErrUnknownCall", name, err)
			}
		}
	}
	if _, err := server.backend.EndCompat(t.Context(), "test", true); !errors.Is(err, ErrUnknownCall) {
		t.Errorf("EndCompat: got %v, want ErrUnknownCall", err)
	}
	if _, err := server.objects.methods[ManagerInterface+".Resume"].prepare(&call{}); err != nil {
		t.Errorf("Resume: %v, although the backend has that extension", err)
	}
}
