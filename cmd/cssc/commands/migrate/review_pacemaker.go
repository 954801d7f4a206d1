package migrate

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/names"
)

// reviewPacemaker translates the live CIB, also with FILE: the translation has the addresses that FILE must not lack.
func reviewPacemaker(ctx context.Context, m *move) error {
	status, err := pacemakerStatus(ctx, m.App)
	if err != nil {
		return cli.Fail(cli.Refused, fmt.Errorf("ask Pacemaker for its status: %w", err), "run this on a node on which Pacemaker runs")
	}
	if err := checkPacemaker(status, listedNodes(m.Cluster)); err != nil {
		return err
	}
	result, err := translatePacemaker(ctx, m.App, nil, "")
	if err != nil {
		return err
	}
	if translated, err := config.Check(names.ConfigDir, result.Text); err == nil && !m.flags.acceptsLosses {
		m.OldAddresses = translated.Addresses
	}
	if m.text != nil {
		return nil
	}

	return m.useTranslation(result, "the CIB")
}
