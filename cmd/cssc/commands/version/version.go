// Package version has cssc version.
package version

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/release"
)

// Command returns cssc version.
func Command(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version of cssc and of the agent",
		Example: "  cssc version",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), 2*time.Second)
			defer cancel()
			document := Document{CSSC: release.Version(), Go: runtime.Version()}
			if status, err := a.Status(ctx); err == nil {
				document.Agent = status.Version
			}

			return a.PrintResult(document, "cssc %s\nagent %s\n", release.Version(), cli.Printable(cmp.Or(document.Agent, "not running")))
		},
	}
}

// Document holds the versions. Agent is empty if the agent does not answer.
type Document struct {
	CSSC  string `json:"cssc"`
	Agent string `json:"agent"`
	Go    string `json:"go"`
}
