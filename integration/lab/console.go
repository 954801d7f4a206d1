package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"sync"
	"syscall"
)

// consoleTB implements TB for a command.
type consoleTB struct {
	mutex    sync.Mutex
	cleanups []func()
	log      *log.Logger
	failure  error
}

// Main runs a function with a TB that writes to standard error, and whose Fatalf ends the function. It always
// cleans up, also after an interrupt, and returns the exit status.
func Main(scenario func(ctx context.Context, t TB)) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	switch err := Attempt(ctx, log.New(os.Stderr, "", 0), scenario); {
	case ctx.Err() != nil:
		return 130
	case err != nil:
		return 1
	}

	return 0
}

// Attempt is Main for a part of a command. It returns the message of Fatalf, or the error of the context.
func Attempt(ctx context.Context, logger *log.Logger, scenario func(ctx context.Context, t TB)) error {
	c := &consoleTB{log: logger}
	done := make(chan struct{}) // closed by the goroutine of the function
	go func() {
		defer close(done)
		scenario(ctx, c)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, cleanup := range slices.Backward(c.cleanups) {
		cleanup()
	}

	return cmp.Or(c.failure, ctx.Err())
}

// AttemptWithLog is Attempt with its log in a new file.
func AttemptWithLog(ctx context.Context, path string, scenario func(ctx context.Context, t TB)) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}

	return errors.Join(Attempt(ctx, log.New(file, "", log.Ltime|log.Lmicroseconds), scenario), file.Close())
}

// Helper does nothing.
func (c *consoleTB) Helper() {}

// Name returns the program's name.
func (c *consoleTB) Name() string { return os.Args[0] }

// Logf prints a line.
func (c *consoleTB) Logf(format string, args ...any) { c.log.Printf(format, args...) }

// Fatalf prints a line and ends the calling goroutine, which must be that of Main's function.
func (c *consoleTB) Fatalf(format string, args ...any) {
	c.Logf(format, args...)
	c.mutex.Lock()
	c.failure = fmt.Errorf(format, args...)
	c.mutex.Unlock()
	runtime.Goexit()
}

// Cleanup adds a function for the end. They run in reverse order.
func (c *consoleTB) Cleanup(cleanup func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.cleanups = append(c.cleanups, cleanup)
}

// Failed returns false unless CSSC_JOURNALS is set, because journals after each failure are too much on a
// terminal.
func (c *consoleTB) Failed() bool { return c.failure != nil && os.Getenv("CSSC_JOURNALS") != "" }
