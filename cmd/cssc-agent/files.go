package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"sync"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

// configFiles implements port.ConfigFiles for the files in the configuration directory.
type configFiles struct {
	dir string
	// peerNode returns the connection to the other nodes; nil in a cluster of one.
	peerNode func() *serfcmm.Node
	// handedOver, unless nil, returns the addresses of a migration.
	handedOver func() []netip.Addr
	// system and runDir serve the checks of the resource agents.
	system *units.System
	runDir string
	// scanning is that of the machine.
	scanning *sync.Mutex
}

func (f configFiles) main() string { return filepath.Join(f.dir, names.ConfigName) }

// Check also checks the keyring.
func (f configFiles) Check(ctx context.Context, text string) (config.Config, error) {
	var handedOver []netip.Addr
	if f.handedOver != nil {
		handedOver = f.handedOver()
	}
	c, err := nodecheck.Check(ctx, f.dir, text, handedOver...)
	if err != nil || c.ClusterOfOne() || c.Security.Keyring == "" {
		return c, err
	}
	if _, err = keyring.Load(c.Security.Keyring); errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("%w; copy the keyring file of the cluster to this node, or create one for a new cluster: cssc keys generate", err)
	}

	return c, err
}

// Findings runs in the agent's sandbox, which hides the disks. So it cannot see that one has multi-mount protection, and says so.
func (configFiles) Findings(ctx context.Context, c *config.Config, group string) []serviceunit.Finding {
	return nodecheck.Findings(ctx, "", c, group)
}

// MissingAddresses returns the addresses of this node that the machine does not have.
func (configFiles) MissingAddresses(ctx context.Context, c config.Config) []string {
	return nodecheck.MissingAddresses(ctx, c)
}

// HasNewKeys compares the file with the keys in use.
func (f configFiles) HasNewKeys(path string) (bool, error) {
	ring, err := keyring.Load(path)
	if err != nil {
		return false, err
	}
	node := f.peerNode()

	return node != nil && !node.HasKeys(ring), nil
}

// Replace keeps the permissions of the file.
func (f configFiles) Replace(text string) error {
	return keyring.ReplaceFile(f.main(), []byte(text), f.mode())
}

// MakePrivate prepares the file for the text of a member. Replace creates a missing one with that mode.
func (f configFiles) MakePrivate() error {
	if err := os.Chmod(f.main(), configMode); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	return nil
}

// AdoptCompatFiles replaces the compat files by those of a member.
func (f configFiles) AdoptCompatFiles(texts map[string]string) error {
	return nodecheck.AdoptCompatFiles(f.dir, texts)
}

// mode returns the permissions of cssc.toml.
func (f configFiles) mode() os.FileMode {
	if info, err := os.Stat(f.main()); err == nil {
		return info.Mode().Perm()
	}

	return configMode
}

// Read returns the text of cssc.toml. A missing file is empty.
func (f configFiles) Read() (string, error) {
	data, err := os.ReadFile(f.main())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}

	return textfile.Decode(data), nil
}

// CheckReplace writes the text to a temporary file beside cssc.toml, and removes it.
func (f configFiles) CheckReplace(text string) error {
	if info, err := os.Lstat(f.main()); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file; cssc apply does not replace a link: change its target, then run: cssc reload", f.main())
	}
	probe, err := os.CreateTemp(f.dir, ".cssc.toml.*")
	if err == nil {
		_, err = probe.WriteString(text)
		err = errors.Join(err, probe.Close(), os.Remove(probe.Name()))
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s cannot be replaced: %w; make %s writable, or edit the file on every node and run there: cssc reload",
			f.main(), cause.Err, f.dir)
	}

	return err
}

// editSuffix and a digest of the text follow the name of cssc.toml in that of a copy.
const editSuffix = ".edited-"

// KeepEdit saves a text beside cssc.toml. The same text gets the same name, and no other text replaces it.
func (f configFiles) KeepEdit(text string) (string, error) { return f.keep(editSuffix, text) }

// KeepLost is KeepEdit for a change that the cluster has lost.
func (f configFiles) KeepLost(text string) (string, error) {
	return f.keep(names.LostConfigSuffix, text)
}

func (f configFiles) keep(suffix, text string) (string, error) {
	sum := sha256.Sum256([]byte(text))
	path := f.main() + suffix + hex.EncodeToString(sum[:4])

	return path, keyring.ReplaceFile(path, []byte(text), configMode)
}

// KeptEdits returns the files of KeepEdit and KeepLost.
func (f configFiles) KeptEdits() []string {
	edits, _ := filepath.Glob(f.main() + editSuffix + "*") // it fails only for a malformed pattern
	lost, _ := filepath.Glob(f.main() + names.LostConfigSuffix + "*")

	return append(edits, lost...)
}

func (f configFiles) removedPath() string { return filepath.Join(f.dir, ".removed-nodes") }

// RemovedNodes returns the text that SetRemovedNodes has saved, or "".
func (f configFiles) RemovedNodes() string {
	text, _ := os.ReadFile(f.removedPath())

	return string(text)
}

// SetRemovedNodes saves the text. An empty one removes the file.
func (f configFiles) SetRemovedNodes(text string) error {
	if text == "" {
		return atomicfile.Remove(f.removedPath())
	}

	return atomicfile.Write(f.removedPath(), []byte(text), atomicfile.Options{Mode: 0o600, Durability: atomicfile.Durable})
}

// askAt sends a request to the node at an address, encrypted with the keys of a file.
func askAt(ctx context.Context, path, address string, from levels.NodeID, request []byte) ([]byte, error) {
	var ring keyring.Ring
	if path != "" {
		var err error
		if ring, err = keyring.Load(path); err != nil {
			return nil, fmt.Errorf("%w: %s; run \"cssc token\" on a member, and here the command that it prints", levels.ErrRefused, err.Error())
		}
	}
	answer, err := serfcmm.AskAt(ctx, address, ring, from, request)
	switch {
	case err == nil:
		return answer, nil
	case errors.Is(err, serfcmm.ErrUnreached), errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("%w: %s; check that cssc-agent is running there", levels.ErrUnreachable, err.Error())
	default: // the answer is the notice of a node with other keys, or nil
		return answer, fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
	}
}
