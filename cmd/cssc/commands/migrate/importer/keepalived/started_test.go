package keepalived

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

func TestStartedUnits(t *testing.T) {
	for text, want := range map[string]string{
		`case $3 in MASTER) systemctl start server ;; *) systemctl stop other ;; esac`: "server",
		`/bin/systemctl --no-block restart "a.service" b@1 2>/dev/null || true`:        "a b@1",
		"service smbd start\n/etc/init.d/nmbd restart\nservice smbd restart":           "smbd nmbd",
		"# systemctl start old\nsystemctl start new # and not old\necho done":          "new",
		"systemctl start $UNIT; systemctl restart keepalived; service a startup":       "",
	} {
		if got := startedUnits(text); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q starts %q, want %q", text, got, want)
		}
	}
}

func TestUnitOfANotifyScriptIsWatchedOnTheMaster(t *testing.T) {
	file := web(`notify_master /bin/up`, `notify_backup "/bin/systemctl start reader"`) + "\n-- bin/up --\n#!/bin/sh\nsystemctl start writer\n"
	expect(t, outcome(importer.Base{}, file, strings.Replace(file, "priority", "# priority", 1)),
		`name = "writer-not-failed"`+"\n"+`unit = "cssc-address@…"`, "the script starts writer", "!writer-not-failed-2", "!reader-not-failed")
}
