package compare

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestTableListsSlowerRowsWithAndWithoutATradeoff(t *testing.T) {
	const tail = "\nservice nginx\n+1s end"
	files := fstest.MapFS{
		"some/a.txt": {Data: []byte("cluster three witness hold\ntradeoff witness guarantee: one place" + tail)},
		"some/b.txt": {Data: []byte("cluster three\ntradeoff opposite c: a longer lease" + tail)},
	}
	if _, err := Load(files); err == nil || !strings.Contains(err.Error(), `opposite "c" is no other scenario`) {
		t.Errorf("with a missing opposite: got %v", err)
	}
	files["some/c.txt"] = &fstest.MapFile{Data: []byte("cluster three" + tail)}
	rows, err := Load(files)
	if err != nil {
		t.Fatal(err)
	}
	own := Result{System: Current, Outage: 3.2}
	slower := Outcome{own, {System: Keepalived, Outage: 2.1}}
	var text strings.Builder
	Table{"a/three": slower, "a/witness": slower, "a/hold": slower, "b/three": slower, "c/three": {
		own, {System: Third, Lost: 1}, {System: Fourth, Outage: 2.2}, {System: Keepalived, TwoHolders: 5}, {System: Pacemaker},
	}}.Print(&text, rows, nil)
	for _, want := range []string{
		"\na/witness * ",
		": 2\n  a/witness: guarantee: one place\n  b/three: opposite of c; cure: a longer lease\n",
		": 1\n  a/three: cssc 3.2s, keepalived 2.1s\n",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &text)
		}
	}
}
