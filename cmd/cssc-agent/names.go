package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/units"
)

// namesTimeout ends a search that a hung file system blocks.
const namesTimeout = 20 * time.Second

// printMissingNames is the command "names".
func printMissingNames(ctx context.Context, in io.Reader, out io.Writer) error {
	var c config.Config
	if err := json.NewDecoder(in).Decode(&c); err != nil {
		return fmt.Errorf("names: %w; this command is internal to the agent; to check this node, run: cssc verify", err)
	}
	missing, err := nodecheck.MissingNames(ctx, &c)
	if err != nil {
		return fmt.Errorf("names: %w", err)
	}

	return json.NewEncoder(out).Encode(missing)
}

// MissingNames runs that command outside the agent's sandbox, which hides /home and /tmp, and forbids to act as another user.
func (f configFiles) MissingNames(ctx context.Context, c config.Config) ([]needs.Missing, error) {
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()

	return askProgram[[]needs.Missing](ctx, f.system, [2]string{"cssc-agent", "names"}, c, units.Transient{
		Unit: validationUnit(), Description: "Check of names for cssc apply", Timeout: namesTimeout,
		RunDir: f.runDir,
	})
}
