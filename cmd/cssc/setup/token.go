package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/token"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// TokenHint follows an error about a token.
const TokenHint = "print the whole command again, on a member: cssc token"

// Invitation tells another machine how to join. It is the output of cssc token.
type Invitation struct {
	Address string `json:"address"`
	// Token is empty in a cluster without encryption.
	Token   string `json:"token"`
	Command string `json:"command"`
}

// Invitation reads the address of this node from the active configuration, and the keys from their file.
func (m Machine) Invitation() (Invitation, error) {
	c, err := activeconfig.Load(m.RunDir, m.ConfigDir)
	if err != nil {
		return Invitation{}, cli.Refusef("token: %w", err)
	}
	self, isListed := OwnEntry(&c)
	switch {
	case len(c.Nodes) == 0:
		return Invitation{}, cli.Refusef("token: this machine is not in a cluster").
			WithHints("run cssc token on a member, or found a cluster here: " + cli.InitUsage)
	case c.ClusterOfOne() || !isListed:
		return Invitation{}, cli.Refusef("token: the cluster lists no other node, so none can join").
			WithHints("add one: cssc node add NODE=ADDRESS")
	}
	host, port := nodeaddr.Split(self.Address)
	invited := Invitation{Address: self.Address}
	if port == config.DefaultPort {
		invited.Address = host
	}
	invited.Command = "cssc join " + shell.Quote(invited.Address)
	if c.Security.Keyring == "" {
		invited.Command += " --keyring ''"

		return invited, nil
	}
	keys, err := keyring.Load(c.Security.Keyring)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return Invitation{}, notRoot("token", "read the key of the cluster")
	case err != nil:
		return Invitation{}, cli.Refusef("token: %w", err).WithHints("run cssc token on another member")
	}
	invited.Token = token.Token{Keys: keys, Port: port}.Text()
	invited.Command += " --token " + invited.Token

	return invited, nil
}

// OwnEntry returns the [[node]] of this machine.
func OwnEntry(c *config.Config) (config.Node, bool) {
	return lists.Find(c.Nodes, func(node config.Node) bool { return node.Name == c.Levels.Node })
}

// WriteNewKey writes a keyring with one new key. Without force it does not replace an existing
// file.
func WriteNewKey(path string, force bool) error {
	if _, err := os.Lstat(path); err == nil && !force {
		return cli.Refusef("generate a key: %s already exists", path).WithHints(
			"replace the key of a running cluster: cssc keys rotate",
			"replace the file anyway: cssc keys generate --force; nodes with the old key are then locked out")
	}
	options := atomicfile.Options{Mode: 0o600, Durability: atomicfile.Whole, IsShared: true, KeepExisting: !force}
	err := atomicfile.Write(path, []byte(keyring.Ring{keyring.NewKey()}.Text()), options)
	if errors.Is(err, fs.ErrExist) {
		return cli.Refusef("generate a key: %s already exists", path)
	}
	if err != nil {
		return fmt.Errorf("generate a key: %w", err)
	}

	return nil
}
