package importer

import (
	"fmt"
	"os"

	"github.com/cssc-ha/cssc/agent/config"
)

// Base is the configuration that a translation extends. The zero value stands for a machine without a cluster.
type Base struct {
	// Dir has cssc.toml and conf.d.
	Dir string
	// Config is what Dir contains. Config.Main is the text of cssc.toml.
	Config config.Config
}

// ReadBase returns the configuration in a directory, or the zero value if its cssc.toml lists no nodes.
func ReadBase(dir string) (Base, error) {
	loaded, err := config.Load(dir)
	if err != nil {
		return Base{}, fmt.Errorf("read this machine's configuration, which the translation extends: %w", err)
	}
	if len(config.NodeNames(loaded.Main)) == 0 {
		return Base{}, nil
	}

	return Base{Dir: dir, Config: loaded}, nil
}

// Exists reports whether the machine is a node of a cluster.
func (b Base) Exists() bool { return b.Dir != "" }

func hostName() string {
	name, _ := os.Hostname() // no node has the empty name

	return name
}
