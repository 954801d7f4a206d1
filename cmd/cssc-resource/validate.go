package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/cssc-ha/cssc/agent/resource"
)

// validate checks the resources of a file for "cssc apply", and returns the exit status. cssc-agent sends the request and
// reads the warnings, because its own sandbox hides the devices of the node.
func validate(ctx context.Context, root string, in io.Reader, out, errOut io.Writer) int {
	var request resource.Validation
	err := json.NewDecoder(in).Decode(&request)
	if err == nil {
		err = json.NewEncoder(out).Encode(request.Run(ctx, root))
	}
	if err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-resource: validate: %v; this command is internal to cssc-agent; "+
			"to check this node, run: cssc verify\n", err)

		return 1
	}

	return 0
}
