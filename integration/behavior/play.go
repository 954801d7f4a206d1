package behavior

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"sync"

	"github.com/cssc-ha/cssc/integration/lab"
)

// Prepare builds what the cells need, so that no build disturbs one.
func Prepare(ctx context.Context, version Version, cells []Cell) error {
	for _, cell := range cells {
		if _, err := lab.Prepare(ctx, lab.Trixie, cell.kind.image()); err != nil {
			return err
		}
	}
	err := lab.Attempt(ctx, log.New(io.Discard, "", 0), func(_ context.Context, t lab.TB) { lab.BuildProgram(t, serverPackage) })

	return errors.Join(err, version.build())
}

// Play plays a cell on a new cluster, and replaces the folder with its records. A used cluster would remember earlier faults, so that a
// result would depend on the cells before it. Play calls ready after the set-up, which takes most of the CPU time.
// An error means that the cell was not played as written.
func Play(ctx context.Context, cell Cell, version Version, folder string, ready func()) (Result, error) {
	ready = sync.OnceFunc(ready)
	defer ready()
	if err := errors.Join(os.RemoveAll(folder), os.MkdirAll(folder, 0o755)); err != nil {
		return Result{}, err
	}
	results := make(chan Result, 1)
	err := lab.AttemptWithLog(ctx, filepath.Join(folder, "log.txt"), func(ctx context.Context, t lab.TB) {
		t.Logf("%s with %s", cell.Name, version)
		s := newSite(ctx, t, cell.kind, version)
		t.Logf("set up")
		ready()
		s.RaisePriority() // or a start of a service would wait for the machines of the next cell, which boot now
		w := newWatcher(ctx, s, folder)
		seen := w.watch(ctx, cell.script)
		w.keepRecords(ctx)
		t.Logf("%+v", seen)
		results <- seen.result()
	})
	if err != nil {
		return Result{}, fmt.Errorf("%s: %w\nsee %s", cell.Name, err, folder)
	}

	return <-results, nil
}
