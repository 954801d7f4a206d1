package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

// record is what was started. It exists until the resource is stopped.
type record struct {
	Resource config.Resource
	Limits   resource.Limits
	// Refused is the exit status with which the agent refused the start, or 0.
	Refused int `json:",omitempty"`
	// Warning is that of the start.
	Warning string `json:",omitempty"`
	// Failed means that the resource has failed after its start and must be started again.
	Failed bool `json:",omitempty"`
}

func (c *control) path(file string) string { return filepath.Join(c.runDir, "resources", file) }

func (c *control) recordPath() string { return c.path(c.name + ".json") }

// load returns the record, or nil if there is none.
func (c *control) load() (*record, error) { return loadRecord(c.recordPath()) }

func loadRecord(path string) (*record, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // the record of a resource that is not started
	}
	r := &record{}
	if err == nil {
		err = json.Unmarshal(text, r)
	}
	if err != nil {
		return nil, fmt.Errorf("read the record of the start: %w", err)
	}

	return r, nil
}

func (c *control) save(r *record) error {
	text, err := json.Marshal(r)
	if err == nil {
		err = writePrivate(c.recordPath(), text)
	}
	if err != nil {
		return fmt.Errorf("record the start: %w", err)
	}

	return nil
}

// writePrivate replaces a file atomically. Only root reads it, because parameters may be passwords.
func writePrivate(path string, text []byte) error {
	return atomicfile.Write(path, text, atomicfile.Options{Mode: 0o600, DirectoryMode: 0o700})
}

// lock serializes the start and the eviction of the resource.
func (c *control) lock(ctx context.Context) (unlock func(), err error) {
	_ = os.MkdirAll(c.path(""), 0o700) // the next call reports a failure
	file, err := os.OpenFile(c.path(c.name+".lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the resource: %w", err)
	}
	polls := time.Tick(pollInterval)
	for {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = file.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || ctx.Err() != nil {
			_ = file.Close()

			return nil, fmt.Errorf("lock the resource: %w", err)
		}
		<-polls
	}
}

func (c *control) forget() error {
	if err := os.Remove(c.recordPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("record the stop: %w", err)
	}

	return nil
}
