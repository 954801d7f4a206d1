package main

import (
	"context"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func reviewKeepalived(_ context.Context, m *move) error {
	if m.text == nil {
		return cli.Usagef("FILE is missing")
	}

	return nil
}
