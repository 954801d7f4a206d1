package replicated

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/release"
)

func TestExecuteTellsAWrongLineFromAFailure(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line, begin string
		status      int
	}{
		{"--version", "adapter " + release.Version() + "\n", 0},
		{"unknown", "adapter: unknown command", 2},
		{"setup", "adapter: required flag", 2},
		{"setup --mount /srv", "adapter: setup ", 1}, // it needs root, or has failed
	} {
		root := &cobra.Command{Use: "adapter"}
		setup := &cobra.Command{Use: "setup", RunE: func(*cobra.Command, []string) error { return errors.New("setup has failed") }}
		setup.Flags().String("mount", "", "")
		_ = setup.MarkFlagRequired("mount")
		root.AddCommand(setup)
		var out strings.Builder
		if status := Execute(t.Context(), root, strings.Fields(c.line), &out, &out); status != c.status || !strings.HasPrefix(out.String(), c.begin) {
			t.Errorf("%s: status %d and %q, want %d and %q", c.line, status, out.String(), c.status, c.begin)
		}
	}
}
