package keys

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// TestTheAgentReadsTheKeyringThatIsGenerated reads the generated file as the agent does. It has one key of
// the maximum size, and never the same one twice.
func TestTheAgentReadsTheKeyringThatIsGenerated(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, force := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "keyring")
		if err := setup.WriteNewKey(path, force); err != nil {
			t.Fatal(err)
		}
		ring, err := keyring.Load(path)
		if err != nil || len(ring) != 1 || len(ring[0]) != 32 {
			t.Fatalf("the agent reads %d keys, %v; want one of 32 bytes", len(ring), err)
		}
		if seen[ring[0].String()] {
			t.Error("the same key twice")
		}
		seen[ring[0].String()] = true
		if name := ring[0].String(); len(name) != 12 {
			t.Errorf("the key is named %q, want 12 digits as the bus has them", name)
		}
	}
}
