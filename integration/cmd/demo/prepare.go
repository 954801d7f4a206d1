package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// progressInterval is the longest silence of a preparation. On a terminal, the line changes every second.
const progressInterval = 15 * time.Second

// prepare builds cssc and the root file systems at the same time. It is silent if they exist.
func (d *demo) prepare(extra lab.Extra, suites ...string) {
	steps := map[string]func() error{"compiling cssc": func() error {
		_, err := lab.InstallTree()

		return err
	}}
	for _, suite := range suites {
		name := strings.TrimSpace("installing Debian " + suite + " " + strings.Replace(string(extra), "-", " ", 1))
		steps[name] = func() error {
			_, err := lab.Prepare(d.ctx(), suite, extra)

			return err
		}
	}
	d.showProgress(steps)
}

// showProgress runs the steps at the same time, and shows which of them still run.
func (d *demo) showProgress(steps map[string]func() error) {
	type ending struct {
		name string
		err  error
	}
	endings := make(chan ending, len(steps)) // a buffer, so that the goroutines can end after a failure
	for name, step := range steps {
		go func() { endings <- ending{name, step()} }()
	}
	begin, ticks := time.Now(), time.Tick(time.Second)
	var shown time.Time
	erase, end := "", "\n"
	if d.interactive {
		erase, end = "\r\x1b[K", ""
	}
	for len(steps) > 0 {
		select {
		case e := <-endings:
			if e.err != nil {
				d.t.Fatalf("%s%s: %v", erase, e.name, e.err)
			}
			if delete(steps, e.name); !shown.IsZero() {
				fmt.Printf("%s   %3.0f s  done: %s\n", erase, time.Since(begin).Seconds(), e.name)
			}
		case <-ticks:
			if shown.IsZero() {
				d.chapter("Preparing the nodes, which takes a minute or two the first time")
			}
			if d.interactive || time.Since(shown) >= progressInterval {
				shown = time.Now()
				fmt.Printf("%s   %3.0f s  %s%s", erase, time.Since(begin).Seconds(), strings.Join(slices.Sorted(maps.Keys(steps)), ", "), end)
			}
		}
	}
}
