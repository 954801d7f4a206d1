package main

import (
	"strings"
	"testing"
)

func TestErrorsLackTheSecretOfTheLink(t *testing.T) {
	t.Setenv("SECRET", "hunter2 or 3")
	_, err := output(t.Context(), "sh", "-c",
		`echo "Command 'drbdsetup-84 connect --shared-$0=$SECRET' terminated" >&2; echo "shared-$0 \"$SECRET\";"; echo next; false`, "secret")
	if err == nil || strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), "or 3") || !strings.HasSuffix(err.Error(), "next") {
		t.Errorf("got %v", err)
	}
}
