package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/cssc-ha/cssc/agent/resource"
)

// judgeDisks reads the disks of the master's work for cssc-agent, whose sandbox hides them, and returns the exit status.
func judgeDisks(ctx context.Context, in io.Reader, out, errOut io.Writer) int {
	var work resource.Work
	err := json.NewDecoder(in).Decode(&work)
	if err == nil {
		err = json.NewEncoder(out).Encode(work.Risks(ctx, ""))
	}
	if err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-resource: disks: %v; this command is internal to cssc-agent\n", err)

		return 1
	}

	return 0
}
