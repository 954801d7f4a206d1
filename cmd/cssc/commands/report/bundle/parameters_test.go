package bundle

import (
	"strings"
	"testing"
)

// TestLoggedParametersAreLeftOut covers the journal of older versions, and known values in any text.
func TestLoggedParametersAreLeftOut(t *testing.T) {
	t.Parallel()
	secrets := NewSecrets().With(strings.NewReplacer("Hunter 3", redactedText, "token", redactedText))
	for _, line := range []string{
		`resource.db.parameters.password: 'Hunter1' → 'Hunter2'`, `changes="resource.db.parameters.auth: default → \"Hunter2\""`,
		`resource.db.parameters.a: 'Hunter1' → default; resource.db.parameters.b: default → 'Hunter2'`,
		`resource.parameters.auth: not valid TOML: expected value but found "Hunter"`, `login with Hunter 3 failed`, `api_token=Hunter4`,
	} {
		if got, count := secrets.Redact([]byte(line)); strings.Contains(string(got), "Hunter") || count == 0 {
			t.Errorf("%d removed: %s", count, got)
		}
	}
	const current = "resource.db.parameters.auth: default → [left out]; shutdown.margin: default → '9s'"
	if got, _ := secrets.Redact([]byte(current)); string(got) != current {
		t.Errorf("got %s", got)
	}
}
