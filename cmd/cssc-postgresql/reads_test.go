package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The script prints the name of the file that it reads, so a name can stand in for the message of a broken disk.
func TestReadTestDoubtsADiskUntilItAnswersAgain(t *testing.T) {
	n := newNode(t)
	block := strings.Repeat("x", 8192)
	first := n.directories()[0]
	n.readTest = &readTest{}
	synctest.Test(t, func(t *testing.T) {
		check := func(delay, want time.Duration, refusal string) {
			t.Helper()
			pass(delay)
			n.testReads(t.Context())
			synctest.Wait()
			n.expect("the result", []any{n.testReads(t.Context()), n.readTest.refusal(first)}, []any{want, refusal})
		}
		n.write(first+"/Input/output error", block)
		check(0, 0, "")
		check(fileCheckInterval, fileCheckInterval, "")
		n.remove(first + "/Input")
		n.write(first+"/Read-only file system", block)
		check(fileCheckInterval-1, 2*fileCheckInterval-1, "")
		check(1, 0, readOnlyText(first))
		n.remove(first + "/Read-only file system")
		check(fileCheckInterval, 0, "")
	})
}
