package main

import (
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestUnfinishedCopyRemembersItsComparison(t *testing.T) {
	t.Parallel()
	i := &installation{DataDirectory: t.TempDir(), BinDirectory: t.TempDir()}
	var data replica.Data
	i.describeRemains(t.Context(), &record{IsIncomplete: true, Cleared: []string{i.DataDirectory}, Timeline: 3}, &data)
	if data.Position.Timeline != 3 || data.KeepReason != "" {
		t.Errorf("got %+v, want data of timeline 3 that need not be kept", data)
	}
}
