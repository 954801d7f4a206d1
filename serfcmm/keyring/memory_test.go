package keyring_test

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

func TestOnlyADroppedKeyHasASuccessor(t *testing.T) {
	t.Parallel()
	memory := keyring.Memory(filepath.Join(t.TempDir(), "keys.json"))
	first, second, wrong := keyring.NewKey(), keyring.NewKey(), keyring.NewKey()
	for _, step := range []struct {
		name                        string
		previous, inUse, file, want keyring.Ring
	}{
		{"before a rotation", nil, keyring.Ring{first}, keyring.Ring{second}, nil},
		{"the old file", keyring.Ring{second, first}, keyring.Ring{second}, keyring.Ring{first}, keyring.Ring{second}},
		{"the old file after a restart", nil, keyring.Ring{second}, keyring.Ring{first, second}, keyring.Ring{second}},
		{"an old key that only decrypts", nil, keyring.Ring{second}, keyring.Ring{second, first}, nil},
		{"the correction of a wrong file", nil, keyring.Ring{wrong}, keyring.Ring{second}, nil},
		{"a return by hand", nil, keyring.Ring{second, first}, keyring.Ring{first, second}, nil},
	} {
		if err := memory.Note(step.previous, step.inUse); err != nil {
			t.Fatal(err)
		}
		if got := memory.Successor(step.file); got.Text() != step.want.Text() {
			t.Errorf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}
