package main

import (
	"context"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestStatusNamesAllKeptDataThatExist(t *testing.T) {
	n := newNode(t)
	kept := n.DataDirectory + keptMark
	for _, name := range []string{"listed", "deleted", "unlisted"} {
		n.write(kept+name+"/base/5/16384", "12345")
	}
	n.touch(kept+"empty/base/5/16383", kept+"empty/pg_xact/020000", n.DataDirectory+".old-1/base/5/16384", "base/5/16384")
	n.must(noteKept(kept+"listed", "why", kept+"listed"))
	n.must(noteKept(kept+"deleted", "why", kept+"deleted"))
	n.remove(kept + "deleted")
	find := func() []levels.SetAside {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		k := &keeper{installation: n.installation}
		k.run(ended)

		return k.list()
	}
	n.expect("the data", find(), []levels.SetAside{
		{Path: kept + "listed", Reason: "why", Bytes: 5},
		{Path: kept + "unlisted", Reason: "an earlier version of cssc has kept them", Bytes: 5, IsOld: true},
	})
	n.write(keptListPath, "[{")
	n.expect("the directories despite a damaged list", len(find()), 2)
}
