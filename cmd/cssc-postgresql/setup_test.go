package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/levels"
)

func TestSetupWaitsForTheEndOfASequence(t *testing.T) {
	for _, last := range []error{nil, levels.ErrRefused, levels.ErrBusy} {
		synctest.Test(t, func(t *testing.T) {
			var said strings.Builder
			s := &setup{command: &cobra.Command{}}
			s.command.SetOut(&said)
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			end := time.Now().Add(time.Minute)
			err := s.whenIdle(ctx, func(context.Context) error {
				if time.Now().Before(end) {
					return levels.ErrBusy
				}

				return last
			})
			if !errors.Is(err, last) || strings.Count(said.String(), "waiting") != 1 {
				t.Errorf("got %v after %q, want %v after one note", err, &said, last)
			}
		})
	}
}
