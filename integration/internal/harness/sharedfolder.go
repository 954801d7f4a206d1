package harness

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// ReadShared returns the content of a file in /lab, which all nodes share, or "" if it does not exist.
func (c *Cluster) ReadShared(path string) string {
	c.T.Helper()
	text, err := os.ReadFile(c.HostPath(path))
	if err != nil && !os.IsNotExist(err) {
		c.T.Fatal(err)
	}

	return string(text)
}

// LevelsFile is shared by all nodes. The participants of levels record their start and end in it.
const LevelsFile = "/lab/levels"

// InstallAnswerer adds a service of init level 0 with callbacks at the positions, which records its invocations
// under the node's name; see integration/cmd/probe.
func (c *Cluster) InstallAnswerer(node *lab.Node, positions ...string) {
	c.T.Helper()
	n := NodeOf(c.T, node)
	n.InstallUnit("answerer.service", "[Unit]\nAfter=dbus.service\nStartLimitIntervalSec=0\n[Service]\nType=notify\nTimeoutStartSec=30s\n"+
		"ExecStart=/usr/bin/probe serve "+LevelsFile+" "+node.Name+" "+strings.Join(positions, " ")+"\n[Install]\nWantedBy=cssc-init-0.target\n")
}

// HostPath returns the path on the host of a file in the nodes' /lab.
func (c *Cluster) HostPath(path string) string {
	return filepath.Join(c.Shared(), strings.TrimPrefix(path, "/lab/"))
}

// TouchShared creates an empty shared file.
func (c *Cluster) TouchShared(path string) {
	c.T.Helper()
	if err := os.WriteFile(c.HostPath(path), nil, 0o644); err != nil {
		c.T.Fatal(err)
	}
}

// RemoveShared removes a file in the nodes' /lab.
func (c *Cluster) RemoveShared(path string) {
	c.T.Helper()
	if err := os.Remove(c.HostPath(path)); err != nil {
		c.T.Fatal(err)
	}
}
