package main

import (
	"context"
	"errors"
	"sync"

	"github.com/cssc-ha/cssc/integration/lab"
)

// images has root file systems by their suite. A test creates one that is missing, but that takes the processor from the leases of the
// test beside it.
type images map[string][]lab.Extra

// storyImages returns those of "make test".
func storyImages() images {
	return images{
		lab.Bookworm: {lab.Bare, lab.WithPython, lab.WithPostgreSQL, lab.WithNginx, lab.WithNginxKeepalived},
		lab.Trixie:   {lab.Bare, lab.WithPython, lab.WithPostgreSQL, lab.WithFenceAgents},
		lab.Bullseye: {lab.Bare, lab.WithPostgreSQL, lab.WithNginx, lab.WithNginxKeepalived, lab.WithFenceAgents},
	}
}

// otherImages returns those that "make test-all" adds. Trials create their own.
func otherImages() images {
	common := []lab.Extra{lab.WithPolkit, lab.WithAgents, lab.WithCockpit, lab.WithShells}

	return images{lab.Bookworm: append([]lab.Extra{lab.WithHAProxy}, common...), lab.Trixie: common}
}

// createImages works on the suites at the same time.
func createImages(ctx context.Context, wanted images) error {
	errs := make([]error, len(lab.Suites()))
	var all sync.WaitGroup
	for i, suite := range lab.Suites() {
		all.Go(func() {
			for _, extra := range wanted[suite] {
				if _, errs[i] = lab.Prepare(ctx, suite, extra); errs[i] != nil {
					return
				}
			}
		})
	}
	all.Wait()

	return errors.Join(errs...)
}

// buildPrograms builds what the tests would otherwise build beside a running cluster.
func buildPrograms() error {
	if _, err := lab.InstallTree(); err != nil {
		return err
	}
	var packagesErr error
	var packages sync.WaitGroup
	packages.Go(func() { _, packagesErr = lab.Packages(lab.Deb, lab.NewerVersion) })
	_, err := lab.CommitTree(lab.LastRelease)
	packages.Wait()

	return errors.Join(err, packagesErr)
}
