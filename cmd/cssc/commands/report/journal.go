package report

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/report/bundle"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/units"
)

// journalLines is the number of the newest lines that journalctl prints.
const journalLines = 100_000

// journalParts lists the journal of cssc's own units, and that of each requested unit. The patterns leave out cssc-hooks and cssc-alert,
// which have the output of the operator's commands.
func journalParts(options reportOptions, now time.Time) []bundle.Part {
	parts := []bundle.Part{journalPart("journal/cssc.txt", options, now, names.UnitPrefix+"[!ah]*", names.UnitPrefix+"a[!l]*")}
	for _, name := range options.units {
		if unit, err := units.UnitName(name); err == nil {
			name = unit
		}
		parts = append(parts, journalPart("journal/"+strings.ReplaceAll(name, "/", "_")+".txt", options, now, name))
	}

	return parts
}

// journalPart is the journal of some units. It runs journalctl, because the journal's file format
// is internal to systemd and its library needs a C compiler (docs/internals/changing.md). A unit name is
// always part of an option's value, so it cannot add options.
func journalPart(name string, options reportOptions, now time.Time, patterns ...string) bundle.Part {
	args := []string{"--no-pager", "--quiet", "--output=short-iso-precise", "--lines=" + strconv.Itoa(journalLines)}
	if options.since > 0 {
		args = append(args, fmt.Sprintf("--since=@%d", now.Add(-options.since).Unix()))
	}
	for _, pattern := range patterns {
		args = append(args, "--unit="+pattern)
	}

	return bundle.Part{
		Name: name, Source: "journalctl " + shell.Quote(args...), Limit: reportPartTimeout, Newest: true,
		Collect: func(ctx context.Context) ([]byte, error) {
			command := exec.CommandContext(ctx, "journalctl", args...)
			command.WaitDelay = time.Second
			out := &tail{max: reportPart + 1}
			complaints := &tail{max: 1 << 10}
			command.Stdout = out
			command.Stderr = complaints
			err := command.Run()
			if text := strings.TrimSpace(string(complaints.data)); err != nil && text != "" {
				err = fmt.Errorf("%w: %s", err, text)
			}
			if errors.Is(err, exec.ErrNotFound) {
				err = errors.New("journalctl is not installed")
			}

			return out.data, err
		},
	}
}

// tail keeps the end of the written data.
type tail struct {
	max  int
	data []byte
}

// Write never returns an error.
func (t *tail) Write(text []byte) (int, error) {
	t.data = append(t.data, text...)
	if len(t.data) > 2*t.max {
		t.data = bytes.Clone(t.data[len(t.data)-t.max:])
	}

	return len(text), nil
}
