package main

import "testing"

func TestSwitchRunsTheAlteredBody(t *testing.T) {
	t.Parallel()
	const text = "package p\nconst limit = 3\nfunc f(a int) int { return a + 1 }\nfunc g() { f(2) }\n"
	for old, want := range map[string]string{
		"a + 1":     "\nif plantedBug == \"bug\" { return func() int { return 0 }() }\n",
		"2":         "\nif plantedBug == \"bug\" { func() { f(0) }(); return }\n",
		"3":         "",
		"1 }\nfunc": "",
	} {
		offset, got := switchFor(text, mutant{name: "bug", file: "p.go", old: old, new: "0"})
		if got != want || got != "" && text[offset-1] != '{' {
			t.Errorf("%q: got %q at %d, want %q at the start of the body", old, got, offset, want)
		}
	}
}
