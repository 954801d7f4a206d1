package nodecheck

import (
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/upgrade"
)

// AdoptCompatFiles gives a joining node the compat files of a member, whose settings must hold on every node. texts has them by name. A
// file without a text is removed, because a former cluster has left it.
func AdoptCompatFiles(dir string, texts map[string]string) (err error) {
	options := atomicfile.Options{Mode: 0o644, IgnoreUmask: true, Durability: atomicfile.Durable}
	for _, name := range upgrade.CompatFiles() {
		path := filepath.Join(dir, name)
		if texts[name] == "" {
			err = os.RemoveAll(path)
		} else {
			err = atomicfile.Write(path, []byte(texts[name]), options)
		}
		if err != nil {
			return err
		}
	}

	return nil
}
