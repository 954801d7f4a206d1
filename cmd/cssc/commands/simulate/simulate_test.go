package simulate

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func TestMemberIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	absent := filepath.Join(dir, "keyring")
	file := filepath.Join(dir, "cssc.toml")
	if err := refuseMember(absent, file); err != nil {
		t.Errorf("without the files of a node: %v", err)
	}
	if err := os.WriteFile(file, nil, 0); err != nil {
		t.Fatal(err)
	}
	if code, _ := cli.Classify(refuseMember(absent, file)); code != cli.Refused {
		t.Errorf("with an unreadable configuration: got exit status %d, want %d", code, cli.Refused)
	}
}
