package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/cssc-ha/cssc/internal/linux/fence"
)

// runFenceAgent runs one fence agent for cssc-agent, which sends the request and reads the result. The end of the input kills
// the fence agent, so that it outlives neither its attempt nor cssc-agent.
func runFenceAgent(ctx context.Context, in io.Reader, out, errOut io.Writer) int {
	var request fence.Request
	err := json.NewDecoder(in).Decode(&request)
	if err == nil {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() { // ends with the process
			_, _ = io.Copy(io.Discard, in)
			cancel()
		}()
		if result := fence.Run(ctx, request, errOut); ctx.Err() == nil {
			err = json.NewEncoder(out).Encode(result)
		}
	}
	if err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-resource: fence: %v; this command is internal to cssc-agent; see: cssc fence --help\n", err)

		return 1
	}

	return 0
}
