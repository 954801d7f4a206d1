package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/cssc-ha/cssc/agent"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// peers implements port.Peers with a serfcmm.Node.
type peers struct {
	*serfcmm.Node

	witness witnessKeys
	owner   *node
}

// Keyring returns the peers themselves, or nil for a named group, which has the keys of the cluster.
func (p peers) Keyring() port.Keyring {
	if p.owner.group != "" {
		return nil
	}

	return p
}

// machineName returns a digest of the machine ID for state files; it is empty without a machine ID.
func machineName() string {
	id, err := os.ReadFile("/etc/machine-id")
	if err != nil {
		return ""
	}
	origin := serfcmm.OriginOf(string(id))

	return hex.EncodeToString(origin[:])
}

// newPeers returns the function that connects the agent to the nodes of a configuration.
func (n *node) newPeers(s settings) func(c config.Config) (port.Peers, error) {
	return func(c config.Config) (port.Peers, error) {
		id, err := os.ReadFile("/etc/machine-id")
		if err != nil {
			return nil, fmt.Errorf("read the machine ID: %w", err)
		}
		var memory keyring.Memory
		if n.group == "" {
			memory = keyring.Memory(filepath.Join(s.stateDir, "keys.json"))
		}
		made, err := serfcmm.New(serfcmm.Options{
			Self: c.Levels.Node, Peers: peerTable(c), Origin: serfcmm.OriginOf(string(id)),
			KeyringFile: c.Security.Keyring, KeyMemory: memory, Insecure: c.Security.Insecure, ListensAlone: true,
			StateFile: filepath.Join(s.stateDir, "peers.json"), Log: n.log, Port: &n.machine.port, Group: n.group,
		})
		if err != nil {
			return nil, err
		}

		made.RestoreKeyring()
		n.peerNode.Store(made)
		keys := witnessKeys{n.witness, c.Security.Keyring}
		keys.load(nil)

		return peers{made, keys, n}, nil
	}
}

func peerTable(c config.Config) []serfcmm.Peer {
	return lists.Map(c.Nodes, func(n config.Node) serfcmm.Peer { return serfcmm.Peer{Name: n.Name, Address: n.AddressesText()} })
}

// Reconfigure replaces the node table.
func (p peers) Reconfigure(c config.Config) error { return p.Node.Reconfigure(peerTable(c)) }

// Call sends a request to a node, and converts the errors of serfcmm to those of levels.
func (p peers) Call(ctx context.Context, node levels.NodeID, request []byte) ([]byte, error) {
	answer, err := p.Node.Call(ctx, node, request)
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) { // that says nothing about the other node
		return nil, err
	}
	for sentinel, meaning := range map[error]error{
		serfcmm.ErrUnknownNode: levels.ErrNoSuchNode, serfcmm.ErrAway: levels.ErrUnreachable,
		serfcmm.ErrUnreached: levels.ErrUnreachable, serfcmm.ErrFull: levels.ErrBusy, serfcmm.ErrTooLarge: levels.ErrInvalid,
	} {
		if errors.Is(err, sentinel) {
			return nil, fmt.Errorf("%w: %s", meaning, err.Error())
		}
	}

	return answer, err
}

// Requests returns the next request of another node.
func (p peers) Requests(ctx context.Context) (port.PeerRequest, error) {
	select {
	case request := <-p.Node.Requests():
		return port.PeerRequest{From: request.From, Outside: request.Outside, Data: request.Data, Respond: request.Respond}, nil
	case <-ctx.Done():
		return port.PeerRequest{}, context.Cause(ctx)
	}
}

// NewKey returns a random key.
func (peers) NewKey() (secret, fingerprint string) {
	key := keyring.NewKey()

	return key.Text(), key.String()
}

// ChangeKeyring changes the keys of this node.
func (p peers) ChangeKeyring(secret string, plan func(keys []string, offered string) []string) (_ []string, err error) {
	var offered keyring.Key
	if secret != "" {
		if offered, err = keyring.ParseKey(secret); err != nil {
			return nil, err
		}
	}
	keys, err := p.Node.ChangeKeyring(offered, plan)
	if errors.Is(err, serfcmm.ErrAway) {
		err = fmt.Errorf("%w: %s", levels.ErrUnreachable, err.Error())
	} else if err == nil {
		p.witness.load(keys)
		err = p.owner.machine.followKeyring(p.witness.path, keys)
	}

	return keys, err
}

// ListKeys lists the keys, even if some nodes do not answer.
func (p peers) ListKeys(ctx context.Context) ([]levels.KeyView, error) {
	report, err := p.Node.ListKeys(ctx)
	if err != nil && !errors.Is(err, serfcmm.ErrIncomplete) {
		return nil, fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
	}

	return keyViews(report), nil
}

// keyViews converts the keys of each node to the nodes of each key. Those that a node has as its primary key come first.
func keyViews(report serfcmm.KeyReport) []levels.KeyView {
	var keys, primaries []string
	for _, holder := range report.Nodes {
		keys = append(keys, holder.Keys...)
		primaries = append(primaries, lists.Head(holder.Keys, 1)...)
	}

	return lists.Map(lists.AppendNew(lists.Union(primaries), lists.Union(keys)...), func(key string) levels.KeyView {
		view := levels.KeyView{Key: key}
		for _, holder := range report.Nodes {
			if at := slices.Index(holder.Keys, key); at < 0 {
				view.Missing = append(view.Missing, holder.Node)
			} else {
				view.Nodes = append(view.Nodes, holder.Node)
				view.Primary = view.Primary || at == 0
			}
		}
		slices.Sort(view.Nodes)
		slices.Sort(view.Missing)

		return view
	})
}

// openLease opens one of the lease records, which other programs read. With an error it returns nil.
func (n *node) openLease(s settings, path string) (agent.LeaseRecord, error) {
	if err := os.MkdirAll(s.runDir, 0o755); err != nil {
		return nil, fmt.Errorf("open the lease record: %w", err)
	}

	record, err := lease.Open(filepath.Join(s.runDir, filepath.Base(path)))
	if err != nil {
		return nil, err
	}
	n.records = append(n.records, record)

	return record, nil
}
