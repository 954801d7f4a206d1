package units

import (
	"testing"

	"github.com/cssc-ha/cssc/levels/machine"
)

// TestSlowReload
//
// Goal: a daemon-reload that takes longer than any other call succeeds, and so does a start meanwhile.
// Method: systemd answers nothing until the connection of the start was replaced.
func TestSlowReload(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {}})
	d := newDriver(t, f)
	first, err := d.link.session(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	begun := make(chan struct{})
	f.set(func() {
		f.answer = func(method string, _ []any) ([]any, bool, error) {
			if method == "Reload" {
				close(begun)
				<-first.done()
				f.answer = nil
			}

			return nil, false, nil
		}
	})
	reloaded := make(chan error, 1)
	go func() { reloaded <- d.Reload(t.Context()) }()
	<-begun
	wantMembers(t, startInBackground(t, d, machine.StartUnits{Target: level(0)}).wait(t), map[string]string{"a.service": "done"})
	if err := <-reloaded; err != nil {
		t.Errorf("Reload: %v", err)
	}
}
