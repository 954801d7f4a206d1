package behavior

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestRulesCountOnceInACell(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	const journal = `{"CSSC_RULE":"shared"}
{"MESSAGE":[1,2]}
{"CSSC_RULE":"own fault"}
{"CSSC_RULE":"shared"}
`
	if err := os.WriteFile(filepath.Join(folder, journalFile), []byte(journal), 0o644); err != nil {
		t.Fatal(err)
	}
	if got, err := Rules(folder); err != nil || !slices.Equal(got, []string{"shared", "own fault"}) {
		t.Errorf("got %q, %v", got, err)
	}
}
