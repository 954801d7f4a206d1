package harness

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// KeyringPath is the keyring of a node.
const KeyringPath = "/etc/cssc/keyring"

// keysOnDisk returns the keys in the file of a node.
func (c *Cluster) keysOnDisk(node *lab.Node) []string {
	c.T.Helper()

	return slices.DeleteFunc(strings.Split(node.ReadFile(c.T, KeyringPath), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// RequireKeyrings requires the same keys in the files of all nodes.
func (c *Cluster) RequireKeyrings(want ...string) {
	c.T.Helper()
	for _, node := range c.Members() {
		if got := c.keysOnDisk(node); !slices.Equal(got, want) {
			c.T.Fatalf("%s has the keys %v, want %v", node.Name, got, want)
		}
	}
}

// RotateAtOnce rotates the keys on all nodes, each after a random delay, and returns the new key.
func (c *Cluster) RotateAtOnce(maxDelay time.Duration) string {
	c.T.Helper()
	before := c.CurrentKey(c.Members()[0])
	var commands sync.WaitGroup
	codes := make([]int, len(c.Members()))
	for i, node := range c.Members() {
		line := fmt.Sprintf("sleep %.3f; cssc keys rotate", c.Random.Float64()*maxDelay.Seconds())
		commands.Go(func() {
			output, code, err := node.Exec("/bin/sh", "-c", line)
			if codes[i] = code; err != nil || code != 0 && !strings.Contains(output, "another key command") {
				c.T.Errorf("keys rotate on %s: status %d (%v)\n%s", node.Name, code, err, output)
			}
		})
	}
	commands.Wait()
	key := c.CurrentKey(c.Members()[0])
	if c.T.Logf("exit statuses: %v", codes); !slices.Contains(codes, 0) || key == before {
		c.T.Fatal("no rotation has succeeded")
	}
	c.RequireKeyrings(key)

	return key
}

// CurrentKey returns the active key of the node's keyring.
func (c *Cluster) CurrentKey(node *lab.Node) string {
	c.T.Helper()
	for line := range strings.Lines(node.ReadFile(c.T, "/etc/cssc/keyring")) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			return line
		}
	}
	c.T.Fatalf("%s has no key", node.Name)

	return ""
}
