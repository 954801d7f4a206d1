//go:build integration

package fence

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

// TestAgentKeepsItsOwnLimits checks the entries that get no disable_timeout, with the metadata of a real agent.
func TestAgentKeepsItsOwnLimits(t *testing.T) {
	t.Parallel()
	agent, err := describe(t.Context(), "fence_redfish")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		device config.Fence
		want   string
	}{
		"plain":        {config.Fence{}, "1"},
		"with retries": {config.Fence{Options: map[string]string{"retry_on": "3"}}, ""},
	} {
		if got := agent.options(c.device, nil)["disable_timeout"]; got != c.want {
			t.Errorf("%s: disable_timeout is %q, want %q", name, got, c.want)
		}
	}
}
