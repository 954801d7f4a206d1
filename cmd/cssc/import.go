package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/importer"
)

// importTimeout allows for hundreds of entries, each of which is checked with all before it.
const importTimeout = 2 * time.Minute

func (a *app) importCommand() *cobra.Command {
	return groupCommand("import", "Translate the configuration of keepalived or Pacemaker",
		a.importKeepalivedCommand(), a.importPacemakerCommand())
}

// translate runs a translation on top of this machine's configuration. It returns when ctx ends: a pipe can block forever.
func (a *app) translate(ctx context.Context, work func(importer.Base) (importer.Result, error)) (importer.Result, error) {
	ctx, cancel := a.limited(ctx, importTimeout)
	defer cancel()
	result, err := untilDone(ctx, func() (importer.Result, error) {
		base, err := importer.ReadBase(a.machine.ConfigDir)
		if err != nil {
			return importer.Result{}, err
		}

		return work(base)
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = cli.Fail(cli.Timeout, fmt.Errorf("read and translate the files: %w", err), "allow more time: --timeout 10m")
	} else if err != nil && !cli.HasStatus(err) {
		err = cli.Fail(cli.Failed, err)
	}

	return result, err
}

// printImport prints the configuration on standard output and the verdict on standard error.
func (a *app) printImport(result importer.Result) error {
	document := importDocument{Complete: result.IsComplete(), Configuration: result.Text, Findings: result.Findings}
	if err := a.printResult(document, "%s", result.Text); err != nil {
		return err
	}
	if !a.asJSON {
		a.printErrorf("%s", result.Verdict())
	}
	if !result.IsComplete() {
		return statusError(cli.Attention)
	}

	return nil
}
