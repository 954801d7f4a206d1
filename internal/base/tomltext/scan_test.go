package tomltext

import "testing"

// TestPlacesAfterUnusualValues checks the position of a key that follows a multi-line or
// unusual value.
func TestPlacesAfterUnusualValues(t *testing.T) {
	for _, before := range []string{
		"a = \"\"\"\n[x]\nb = 1\n\"\"\"\n", "a = '''\n[x]'''\n", "a = [ # ]\n \"]\", [1, 2],\n]\n",
		"a = \"\\\"#\"\n", "a = '\\'\n", "a = { b = \"}\", c = [1] }\n", "a = \"\"\"x\"\"\"\"\"\n", "a.\"b.c\".'d' = 1979-05-27T07:32:00Z # c\n",
	} {
		places := Scan(before + "here = 1\n").Places
		if got, want := places["here"], len(before); got != want {
			t.Errorf("Scan(%q).Places: here at %d, want %d", before, got, want)
		}
	}
}
