package config

import (
	"fmt"
	"strings"
	"testing"
)

const dummyResource = "[[resource]]\nname = \"a\"\nagent = \"ocf:heartbeat:Dummy\"\n"

func mustLoadText(t *testing.T, text string) Config {
	t.Helper()
	c, err := load(write(t, "cssc.toml", text), "n1")
	if err != nil {
		t.Fatal(err)
	}

	return c
}

// TestResourceHashEqualsTheRelease compares with the hash that c99776e computes for the same file.
func TestResourceHashEqualsTheRelease(t *testing.T) {
	t.Parallel()
	const text = dummyResource + "parameters = { a = 1_000, b = 1.5, c = true, d = 'Yes', e = +7, f = 0b11, g = -0 }\n" +
		"[[resource]]\nname = 'b'\nagent = 'ocf:x:y'\nrole = 'vice'\nlevel = 'last'\nstop_timeout = '3m'\nmonitor_depth = 10\n"
	const released = "1b5017f7429dace8"
	if c := mustLoadText(t, text); c.Hash != released || len(c.Warnings) > 0 {
		t.Fatalf("hash %s, want %s; warnings %v", c.Hash, released, c.Warnings)
	}
	if mustLoadText(t, text+"secrets_file = '/x'\n").Hash == released {
		t.Error("the hash does not cover secrets_file")
	}
}

// TestNumbersKeepTheirDigits checks each way to write a table, and that the plan sees a change of digits.
func TestNumbersKeepTheirDigits(t *testing.T) {
	t.Parallel()
	numbers := map[string]string{"1.10": "1.10", "4.0": "4.0", "0o750": "0750", "0x1F": "0x1F", "1e6": "1e6", "+1_0.0": "10.0"}
	for written, want := range numbers {
		for _, form := range []string{"parameters = { v = %s }", "parameters.'v' = %s # note\n", "[resource.parameters]\r\nv = %s\r\n"} {
			c := mustLoadText(t, "[[resource]]\nname = 'z'\nagent = 'ocf:x:y'\nparameters.v = 9\n"+dummyResource+fmt.Sprintf(form, written))
			if got := c.Resources[1].Parameters["v"]; got != want || len(c.Warnings) > 0 {
				t.Errorf("%q with %s: got %s, want %s; warnings %v", form, written, got, want, c.Warnings)
			}
		}
	}
	got := Changes(mustLoadText(t, dummyResource+"parameters.v = 1.1"), mustLoadText(t, dummyResource+"parameters.v = 1.10"))
	if want := "resource.a.parameters.v: [left out] → [left out]"; strings.Join(got, ";") != want {
		t.Errorf("changes %q, want %s", got, want)
	}
}

// TestSplitLocalFollowsTOML checks that strings stay whole, and that every spelling of the table stays on its node.
func TestSplitLocalFollowsTOML(t *testing.T) {
	t.Parallel()
	const own = "node = 'n1'\n"
	for _, quotes := range []string{`"""`, "'''"} {
		text := dummyResource + "parameters.ini = " + quotes + "\n[local]\nx = 1\n" + localMark + "[local]\n" + quotes + "\nlevel = 1\n"
		if shared, local := SplitLocal(JoinLocal(text, own)); shared != text || local != own {
			t.Errorf("SplitLocal = %q, %q", shared, local)
		}
	}
	for _, text := range []string{"  [ \"local\" ]\n  " + own, "local." + own, "local = { node = 'n1' }\n", "[local]\r\nnode = 'n1'\r\n"} {
		shared, local := SplitLocal(text + "[limits]\n")
		if shared != strings.Repeat("\n", strings.Count(text, "\n"))+"[limits]\n" || local != own {
			t.Errorf("SplitLocal(%q) = %q, %q", text, shared, local)
		}
	}
}

// TestHugeParameterTableIsOneProblem checks that the entries of a table over the limit are not examined.
func TestHugeParameterTableIsOneProblem(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 90_000 {
		fmt.Fprintf(&text, "p%d=[]\n", i)
	}
	_, err := load(write(t, "cssc.toml", dummyResource+"[resource.parameters]\n"+text.String()), "n1")
	if err == nil || !strings.HasSuffix(err.Error(), "resource[1].parameters: 90000 parameters, limit 256") {
		t.Errorf("got %.200v", err)
	}
}
