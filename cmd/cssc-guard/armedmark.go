package main

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/internal/linux/watchdog"
)

// armedMark keeps the mark on disk by which the next boot counts a reset. It is safe for concurrent use.
type armedMark struct {
	node    watchdog.Node
	isArmed atomic.Bool
	// writing is held during a write, which may last as long as the disk hangs.
	writing sync.Mutex
}

// set begins to change the mark, and returns at once.
func (m *armedMark) set(isArmed bool) {
	if m.isArmed.Swap(isArmed) != isArmed {
		go func() { _ = m.write() }() // await repeats the write and reports its error
	}
}

func (m *armedMark) write() error {
	m.writing.Lock()
	defer m.writing.Unlock()

	return m.node.Mark(m.isArmed.Load())
}

// await returns when the mark is on disk, or after markTimeout.
func (m *armedMark) await() error {
	done := make(chan error, 1) // buffered, so that the goroutine can end
	go func() { done <- m.write() }()
	select {
	case err := <-done:
		return err
	case <-time.After(markTimeout):
		return errors.New("the disk of " + m.node.StateDir + " does not respond")
	}
}
