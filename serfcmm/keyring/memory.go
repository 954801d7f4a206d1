package keyring

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// maxRetired limits the fingerprints in a Memory.
const maxRetired = 64

// Memory is the path of a file with the keys in use, and the fingerprints of those that the cluster has dropped. It lets a node undo
// the deployment of an old keyring file, with which the node would be cut off. The empty path remembers nothing.
type Memory string

type remembered struct {
	Keyring string   `json:"keyring"`
	Retired []string `json:"retired"`
}

// load takes a damaged file for a missing one.
func (m Memory) load() (saved remembered) {
	if text, err := os.ReadFile(string(m)); err != nil || json.Unmarshal(text, &saved) != nil {
		return remembered{}
	}

	return saved
}

// Successor returns the keys that have replaced a keyring, or nil unless that encrypts with a dropped key.
func (m Memory) Successor(file Ring) Ring {
	saved := m.load()
	if !slices.Contains(saved.Retired, file[0].String()) {
		return nil
	}
	ring, _ := Parse(saved.Keyring) // nil if it is damaged

	return ring
}

// Note saves the keys in use. Those of previous that they lack count as dropped, until they are in use again. previous must be nil
// for keys from a person, who may correct a wrong file later.
func (m Memory) Note(previous, inUse Ring) error {
	saved := m.load()
	retired := slices.DeleteFunc(slices.Concat(saved.Retired, previous.Fingerprints()), func(key string) bool {
		return slices.Contains(inUse.Fingerprints(), key)
	})
	if extra := len(retired) - maxRetired; extra > 0 {
		retired = slices.Delete(retired, 1, 1+extra) // the first key is the one that is most likely deployed
	}
	switch {
	case m == "", saved.Keyring == inUse.Text() && slices.Equal(saved.Retired, retired):
		return nil
	case len(retired) == 0:
		if err := os.Remove(string(m)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}

		return nil
	}
	text, err := json.Marshal(remembered{Keyring: inUse.Text(), Retired: retired})
	if err == nil {
		err = ReplaceFile(string(m), text, keyringMode)
	}
	if err != nil {
		return fmt.Errorf("save the keys in use: %w", err)
	}

	return nil
}
