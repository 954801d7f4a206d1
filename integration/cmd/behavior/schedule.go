package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/behavior"
	"github.com/cssc-ha/cssc/integration/lab"
)

// schedule plays many cells at a time, since most of a cell is waiting.
type schedule struct {
	version behavior.Version
	total   int
	// settingUp admits one cluster for each core, so that the machines that boot do not starve each other.
	settingUp chan struct{}

	mutex sync.Mutex
	table behavior.Table
	err   error
}

// playAll returns the results of those cells that could be played.
func playAll(ctx context.Context, o options, cells []behavior.Cell) (behavior.Table, error) {
	fmt.Fprintln(os.Stderr, "preparing the root file systems and cssc", o.version)
	if err := behavior.Prepare(ctx, o.version, cells); err != nil {
		return nil, err
	}
	defer lab.RaiseOwnPriority()()
	s := &schedule{version: o.version, total: len(cells), settingUp: make(chan struct{}, runtime.NumCPU()), table: behavior.Table{}}
	begin, free := time.Now(), make(chan struct{}, o.jobs)
	var playing sync.WaitGroup
	for _, cell := range cells {
		if free <- struct{}{}; ctx.Err() != nil {
			break
		}
		playing.Go(func() {
			s.play(ctx, cell)
			<-free
		})
	}
	playing.Wait()
	fmt.Fprintf(os.Stderr, "%d cells in %v\n", len(s.table), time.Since(begin).Round(time.Second))

	return s.table, s.err
}

// play repeats a cell once if it was not played as written, which the load of the machine can cause. It never repeats for a result.
func (s *schedule) play(ctx context.Context, cell behavior.Cell) {
	folder := cellFolder(s.version, cell.Name)
	result, err := s.attempt(ctx, cell, folder)
	if err != nil && ctx.Err() == nil {
		kept := folder + ".spoiled"
		fmt.Fprintf(os.Stderr, "repeating after %v.spoiled\n", errors.Join(os.RemoveAll(kept), os.Rename(folder, kept), err))
		result, err = s.attempt(ctx, cell, folder)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if err == nil {
		s.table[cell.Name] = result
		fmt.Fprintf(os.Stderr, "%d/%d %s: %s\n", len(s.table), s.total, cell.Name, result)
	} else if ctx.Err() == nil {
		s.err = errors.Join(s.err, err)
	}
}

func (s *schedule) attempt(ctx context.Context, cell behavior.Cell, folder string) (behavior.Result, error) {
	select {
	case s.settingUp <- struct{}{}:
		return behavior.Play(ctx, cell, s.version, folder, func() { <-s.settingUp })
	case <-ctx.Done():
		return behavior.Result{}, ctx.Err()
	}
}
