package machine

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestStatusDocumentListsNotificationsApart decodes a document as a plain Status, and as a whole.
func TestStatusDocumentListsNotificationsApart(t *testing.T) {
	t.Parallel()
	s := newScenarioRunner(t)
	s.machine = New(Options{Config: s.config, Qualified: true})
	for _, line := range []string{"up spare", "register a reconnect:1", "register a master-change:0", "register a node-change:0", "nodes n2=joined"} {
		s.line(line)
	}
	status := &levels.Status{View: *s.machine.View()}
	text, err := json.Marshal(status.Document())
	s.requireNoError(err)
	var plain levels.Status
	s.requireNoError(json.Unmarshal(text, &plain))
	if len(plain.Registrations) != 1 || len(plain.Pending) != 1 || plain.Pending[0].Position.Sequence != levels.MasterChange {
		t.Errorf("the plain status has %+v and %+v, want only master-change", plain.Registrations, plain.Pending)
	}
	var document levels.StatusDocument
	s.requireNoError(json.Unmarshal(text, &document))
	if got := document.Merged(); len(got.Pending) != 3 || !reflect.DeepEqual(got.Pending, status.Pending) ||
		!reflect.DeepEqual(got.Registrations, status.Registrations) {
		t.Errorf("got %+v\nwant %+v", got.View, status.View)
	}
}
