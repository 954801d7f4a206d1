package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/units"
)

// agentsTimeout is the time that the resource agents have for their checks. It must fit into a peer request.
const agentsTimeout = 5 * time.Second

// validatingFiles adds the checks of the resource agents to configFiles.
type validatingFiles struct {
	configFiles

	system *units.System
}

// ValidateResources runs "cssc-resource validate" as a service, since agents need what the sandbox of this process hides.
func (f validatingFiles) ValidateResources(ctx context.Context, c config.Config, changed []string) ([]config.Problem, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	unit := "cssc-validate-" + rand.Text()[:8] + ".service"
	conn, err := f.system.StartTransient(ctx, units.Transient{
		Unit: unit, Description: "Resource check for cssc apply", Timeout: 3 * agentsTimeout,
		Command: []string{filepath.Join(filepath.Dir(self), "cssc-resource"), "validate"},
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	var warnings []config.Problem
	if err = json.NewEncoder(conn).Encode(resource.Validation{Config: c, Changed: changed, Timeout: agentsTimeout}); err == nil {
		err = json.NewDecoder(conn).Decode(&warnings)
	}
	if err != nil {
		return nil, fmt.Errorf("%s returned no result: %w", unit, err)
	}

	return warnings, nil
}
