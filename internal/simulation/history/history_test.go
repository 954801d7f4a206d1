package history

import (
	"maps"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestTextRepeatsTheHistory(t *testing.T) {
	for seed := range uint64(200) {
		text := Generate(seed).String()
		if h, err := Parse(text); err != nil || h.String() != text || Generate(seed).String() != text {
			t.Fatalf("seed %d: %q was read as %q, %v", seed, text, h, err)
		}
	}
}

func TestParseRefusesMistakes(t *testing.T) {
	for _, text := range []string{"", "+1s heal", "settings nodes=n1\nsoon heal", "settings nodes=n1\n+1s", "settings nodes=n1\n+1s explode n1"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) has no error", text)
		}
	}
}

func TestLoaderAcceptsDrawnSettings(t *testing.T) {
	dir := t.TempDir()
	for seed := range uint64(200) {
		s := Generate(seed).Settings
		c, err := config.Check(dir, config.JoinLocal(s.TOML(), `node = "n1"`))
		if err != nil || len(c.Nodes) != len(s.Nodes()) || c.Mastership.Lease != s.Lease() || !maps.Equal(SettingsOf(c.Main), s) {
			t.Fatalf("seed %d: %v gives %d nodes, a lease of %v and %v: %v", seed, s, len(c.Nodes), c.Mastership.Lease, SettingsOf(c.Main), err)
		}
	}
}

// TestEveryKindMeetsEverySetting checks that no feature has a family of seeds of its own.
func TestEveryKindMeetsEverySetting(t *testing.T) {
	met := map[[2]string]bool{}
	for seed := range uint64(20_000) {
		h := Generate(seed)
		for _, step := range h.Steps {
			for key := range h.Settings {
				met[[2]string{step.Kind, key}] = true
			}
		}
	}
	for _, name := range Kinds() {
		for _, c := range choices() {
			if !met[[2]string{name, c.key}] {
				t.Errorf("no history has both %s and %s", name, c.key)
			}
		}
	}
}

func TestShrinkKeepsOnlyTheCause(t *testing.T) {
	h, err := Parse("settings nodes=n1,n2,n3 db=master fence=yes\n+2s pause n1 for=2h\n+3s sync n2\n+4s power-cut n1 for=8s\n+1s heal")
	if err != nil {
		t.Fatal(err)
	}
	has := func(h History, name string) bool {
		return slices.ContainsFunc(h.Steps, func(step Step) bool { return step.Kind == name })
	}
	got := Shrink(h, func(h History) bool {
		return h.Settings.Has("db") && h.Settings.Lists("n2") && has(h, "pause") && has(h, "power-cut")
	})
	if want := "settings db=master nodes=n1,n2\n+0s pause n1 for=2h\n+0s power-cut n1\n"; got.String() != want {
		t.Errorf("Shrink = %q, want %q", got, want)
	}
}
