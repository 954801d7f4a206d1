package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/keepalived"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// reviewKeepalivedBack requires that this node's keepalived.conf still has an address. Months may have passed since the move.
func reviewKeepalivedBack(ctx context.Context, m *move) error {
	if back, err := config.Check(names.ConfigDir, string(m.text)); err == nil && hasIPVS(&back) {
		return refuse("remove that [[service]] from the file", "%s would keep keepalived.service from starting", names.IPVSUnit)
	}
	own := m.Reports[m.Cluster.Node].Record
	if own == nil || !slices.ContainsFunc(own.Found, func(u migration.Unit) bool { return u.IsActive }) {
		return nil // keepalived has not run here
	}
	file := cmp.Or(own.File, keepalived.DefaultFile)
	result, err := translate(ctx, m.App, func(importer.Base) (importer.Result, error) {
		return keepalived.Translate(importer.Base{}, keepalived.Source{Node: string(m.Cluster.Node), Path: file})
	})
	var old config.Config
	if err == nil {
		old, err = config.Check(importer.NoDir, result.Text)
	}
	if err == nil && !slices.ContainsFunc(old.Merged().Addresses, func(a config.Address) bool {
		return slices.ContainsFunc(own.Addresses, func(moved migration.Address) bool { return moved.IP.Addr() == a.IP.Addr() })
	}) {
		err = errors.New(file + " has none of them")
	}
	if err != nil && ctx.Err() == nil {
		return cli.Refusef("keepalived may not take the addresses back: %w", err).
			WithHints("restore its configuration on all nodes, or proceed with --force")
	}

	return err
}

// reviewKeepalived translates the keepalived.conf of all nodes, also with FILE: the translation shows what that must not lack.
func reviewKeepalived(ctx context.Context, m *move) error {
	if err := m.refuseOutside(ctx); err != nil {
		return err
	}
	result, err := translate(ctx, m.App, func(base importer.Base) (importer.Result, error) {
		sources := keepalivedSources(ctx, m.App, base)
		if err := m.reviewSources(sources); err != nil {
			return importer.Result{}, err
		}

		return keepalived.Translate(base, sources...)
	})
	var old config.Config
	if err == nil {
		old, err = config.Check(names.ConfigDir, result.Text)
	}
	switch {
	case err != nil && (m.text == nil || ctx.Err() != nil):
		return err
	case err != nil:
		m.warnings = append(m.warnings, levels.PlanWarning+"the file is not compared with keepalived.conf: "+err.Error())

		return nil //nolint:nilerr // the error has become a warning
	case m.text == nil:
		if err := m.useTranslation(result, "keepalived.conf"); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(old.Merged().Hooks, func(hook config.Hook) bool { return len(hook.Command["stop"]) > 0 }) {
		m.warnings = append(m.warnings, levels.PlanWarning+"keepalived runs its notify scripts when it stops; "+
			"if they stop a service, list it in the file as a [[service]], or clients wait for the hooks")
	}
	if !m.flags.acceptsLosses {
		m.OldAddresses = old.Merged().Addresses
	}
	if !m.flags.acceptsLosses && hasIPVS(&old) && lacksIPVS(m.text) {
		return refuse("import again, or give that up with --accept-losses",
			"keepalived balances load, which would end with it, because the file lacks the service %s", names.IPVSUnit)
	}

	return nil
}

func hasIPVS(c *config.Config) bool {
	return slices.ContainsFunc(c.Merged().Services, func(service config.Service) bool { return service.Unit == names.IPVSUnit })
}

// lacksIPVS is false for an invalid text, which the move refuses later with its faults.
func lacksIPVS(text []byte) bool {
	next, err := config.Check(names.ConfigDir, string(text))

	return err == nil && !hasIPVS(&next)
}

// reviewSources refuses to translate while the file of a node is unknown: its addresses and scripts would be lost.
func (m *move) reviewSources(sources []keepalived.Source) error {
	for _, source := range sources {
		switch problem := source.Supply.Problem; {
		case problem == "":
		case m.text != nil:
			m.warnings = append(m.warnings, plaintext.ForTerminal(
				fmt.Sprintf("%sthe file is not compared with the keepalived.conf of %s: %s", levels.PlanWarning, source.Node, problem)))
		case !m.flags.acceptsLosses:
			return cli.Refusef("the keepalived.conf of %s is unknown: %s", source.Node, problem).WithHints(
				"copy each node's file here, save the output of cssc import keepalived NODE=FILE NODE=FILE, and pass it as FILE",
				"or proceed with --accept-losses")
		}
	}

	return nil
}

// useTranslation makes the translation the text of the move, unless it lacks a part of the old configuration, which is called source.
func (m *move) useTranslation(result importer.Result, source string) error {
	m.text = []byte(result.Text)
	m.source = "the translation"
	if !m.AsJSON {
		m.PrintErrorf("%s", result.Brief())
	}
	if !result.IsComplete() && !m.flags.acceptsLosses {
		return cli.Refusef("a part of %s would be lost", source).WithHints(
			"save and complete the output of cssc import "+m.Tool+", and pass it as FILE",
			"or proceed with --accept-losses")
	}

	return nil
}
