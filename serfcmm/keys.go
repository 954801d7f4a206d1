package serfcmm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// Verbs of Keys.
const (
	// KeysList returns the keys of every node.
	KeysList = "list"
	// KeysInstall adds a key (base64) to every keyring. No node encrypts with it yet.
	//
	// Deprecated: See [Node.Keys].
	KeysInstall = "install"
	// KeysUse makes every node encrypt with a key, given by its fingerprint. All listed nodes must have it.
	//
	// Deprecated: See [Node.Keys].
	KeysUse = "use"
	// KeysRemove removes a key, given by its fingerprint, from every keyring. No listed node may encrypt
	// with it.
	//
	// Deprecated: See [Node.Keys].
	KeysRemove = "remove"
	// KeysRotate replaces all keys by a new one in these three steps. If a listed node does not confirm, it
	// stops and may be repeated.
	//
	// Deprecated: See [Node.Keys].
	KeysRotate = "rotate"
)

// KeyHolder is the result of one node.
type KeyHolder struct {
	Node levels.NodeID
	// Answered reports that the node has replied. Problem explains why it has not confirmed.
	Answered bool
	Problem  string
	// Keys are the fingerprints of its keyring, the encrypting key first.
	Keys []string
}

// KeyReport is the result of a verb on every node of the table.
type KeyReport struct {
	// Key is the fingerprint of the affected key. It is empty for KeysList.
	Key   string
	Nodes []KeyHolder
	// Complete reports that all nodes have confirmed.
	Complete bool
}

const (
	keyAttempts = 5
	// keyTimeout limits one step including its repetitions.
	keyTimeout     = 10 * time.Second
	maxProblemText = 120
)

// ErrIncomplete means that not every listed node has confirmed; the report names them. The old key stays in
// use on all nodes. Start the missing nodes or remove them from the node table, then repeat.
var ErrIncomplete = errors.New("not every node of the node table has confirmed")

// keyCommand is sent to every node.
type keyCommand struct {
	Verb string `json:"verb"`
	// Key is base64 for install, a fingerprint otherwise.
	Key string `json:"key,omitempty"`
}

// keyReply is the answer of one node.
type keyReply struct {
	Keys    []string `json:"keys"`
	Problem string   `json:"problem,omitempty"`
}

// keyQuery is a key command that this node has received.
type keyQuery struct {
	query *serf.Query
	data  []byte
}

// Keys runs a verb on all nodes and waits at most half a minute. The report is also valid with
// ErrIncomplete. Other errors are ErrAway, keyring.ErrKeyring for an invalid key, and the cause of ctx.
// Keys may be repeated.
//
// The verbs other than KeysList are deprecated, because two changes at the same time can leave nodes without a
// common key. Agree on the steps, and call [Node.ChangeKeyring] on each node.
func (n *Node) Keys(ctx context.Context, verb, key string) (KeyReport, error) {
	s := n.session.Load()
	switch {
	case s == nil:
		return KeyReport{}, ErrAway
	case s.ring == nil:
		return KeyReport{}, fmt.Errorf("%w: this cluster runs without encryption", keyring.ErrKeyring)
	}
	switch verb {
	case KeysList:
		return n.sendKeyCommand(ctx, s, keyCommand{Verb: verb})
	case KeysInstall:
		if _, err := keyring.ParseKey(key); err != nil {
			return KeyReport{}, err
		}

		return n.sendKeyCommand(ctx, s, keyCommand{Verb: verb, Key: key})
	case KeysUse, KeysRemove:
		report, err := n.sendKeyCommand(ctx, s, keyCommand{Verb: KeysList})
		if err == nil {
			err = allows(report, verb, key)
		}
		if err != nil {
			return report, err
		}

		return n.sendKeyCommand(ctx, s, keyCommand{Verb: verb, Key: key})
	case KeysRotate:
		return n.rotate(ctx, s)
	}

	return KeyReport{}, fmt.Errorf("keys %s: unknown verb", printable(verb))
}

// allows checks that every node has the key to be used, and that none encrypts with the key to be removed.
func allows(list KeyReport, verb, key string) error {
	for _, node := range list.Nodes {
		at := slices.Index(node.Keys, key)
		switch {
		case verb == KeysUse && at < 0:
			return fmt.Errorf("%w: node %s does not have key %s; install the key first", keyring.ErrKeyring, node.Node, printable(key))
		case verb == KeysRemove && at == 0:
			return fmt.Errorf("%w: node %s encrypts with key %s; use another key first", keyring.ErrKeyring, node.Node, key)
		}
	}

	return nil
}

// rotate installs and uses a new key, then removes all others.
func (n *Node) rotate(ctx context.Context, s *session) (KeyReport, error) {
	key := keyring.NewKey()
	report, err := n.sendKeyCommand(ctx, s, keyCommand{Verb: KeysInstall, Key: key.Text()})
	if err != nil {
		return report, err
	}
	if report, err = n.sendKeyCommand(ctx, s, keyCommand{Verb: KeysUse, Key: key.String()}); err != nil {
		return report, err
	}
	var old []string
	for _, node := range report.Nodes {
		old = lists.AppendNew(old, node.Keys...)
	}
	for _, fingerprint := range lists.Filter(old, func(fingerprint string) bool { return fingerprint != key.String() }) {
		if report, err = n.sendKeyCommand(ctx, s, keyCommand{Verb: KeysRemove, Key: fingerprint}); err != nil {
			break
		}
	}
	report.Key = key.String()

	return report, err
}

// sendKeyCommand sends a command to all nodes and repeats it for those that have not replied, since queries
// may be lost.
func (n *Node) sendKeyCommand(ctx context.Context, s *session, command keyCommand) (KeyReport, error) {
	payload, err := json.Marshal(command)
	if err != nil {
		return KeyReport{}, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, keyTimeout, ErrIncomplete)
	defer cancel()
	replies := map[levels.NodeID]keyReply{}
	for attempt := range keyAttempts {
		missing := n.unanswered(replies)
		if attempt > 0 && command.Verb == KeysList { // a list is of use without the nodes that are down
			down := n.missingNodes(s)
			missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(down, levels.NodeID(name)) })
		}
		if len(missing) == 0 || ctx.Err() != nil {
			break
		}
		param := &serf.QueryParam{FilterNodes: missing, Timeout: queryTimeout}
		response, err := s.serf.Query(keysName, n.wrapEvent(payload), param)
		if err != nil {
			return KeyReport{}, fmt.Errorf("send key command: %w", err)
		}
		s.notifyNews()
		n.collect(ctx, response, replies, len(missing))
	}
	report := n.keyReport(command, replies)
	n.rotationProblem(command.Verb, report)
	if !report.Complete {
		return report, fmt.Errorf("keys %s: %w: %s", command.Verb, ErrIncomplete, report.unconfirmedText())
	}

	return report, nil
}

func (n *Node) unanswered(replies map[levels.NodeID]keyReply) []string {
	return lists.FilterMap(n.table.Load().peers, func(peer Peer) (string, bool) {
		_, answered := replies[peer.Name]

		return string(peer.Name), !answered
	})
}

// collect receives replies until the wanted number has arrived or the query ends.
func (n *Node) collect(ctx context.Context, response *serf.QueryResponse, replies map[levels.NodeID]keyReply, wanted int) {
	defer response.Close()
	for wanted > 0 {
		select {
		case answer, open := <-response.ResponseCh():
			if !open {
				return
			}
			var reply keyReply
			name := levels.NodeID(answer.From)
			if len(answer.Payload) > gossipLimit || json.Unmarshal(answer.Payload, &reply) != nil || !n.table.Load().lists(name) {
				n.counters.malformed.Add(1)

				continue
			}
			replies[name] = reply
			wanted--
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) keyReport(command keyCommand, replies map[levels.NodeID]keyReply) KeyReport {
	report := KeyReport{Key: command.Key, Complete: true}
	if key, err := keyring.ParseKey(command.Key); err == nil {
		report.Key = key.String()
	}
	for _, peer := range n.table.Load().peers {
		reply, answered := replies[peer.Name]
		holder := KeyHolder{Node: peer.Name, Answered: answered, Keys: reply.Keys, Problem: printable(reply.Problem)}
		if !answered {
			holder.Problem = "did not reply"
		}
		report.Nodes = append(report.Nodes, holder)
		report.Complete = report.Complete && holder.Problem == ""
	}

	return report
}

// unconfirmedText lists the nodes that have not confirmed, with the reasons.
func (r *KeyReport) unconfirmedText() string {
	texts := lists.FilterMap(r.Nodes, func(h KeyHolder) (string, bool) { return string(h.Node) + " " + h.Problem, h.Problem != "" })

	return strings.Join(texts, ", ")
}

func (n *Node) rotationProblem(verb string, report KeyReport) {
	switch {
	case verb == KeysList:
	case report.Complete:
		n.problems.setStanding("rotation", "")
	default:
		n.problems.setStanding("rotation", fmt.Sprintf("keys %s is incomplete: %s; the old key stays in use; "+
			"when all nodes are up, repeat the command", verb, report.unconfirmedText()))
	}
}

// serveKeyCommands runs the received key commands, one at a time.
func (n *Node) serveKeyCommands(ctx context.Context, s *session) {
	receiveUntil(ctx.Done(), s.keyQueries, func(query keyQuery) {
		text, err := json.Marshal(n.applyKeyCommand(s, query.data))
		if err == nil {
			err = query.query.Respond(text)
		}
		if err != nil {
			n.log.to.WarnContext(ctx, "the reply to a key command was not sent", "cause", err)
		}
	})
}

func (n *Node) applyKeyCommand(s *session, data []byte) keyReply {
	var command keyCommand
	if json.Unmarshal(data, &command) != nil {
		return keyReply{Problem: "received an invalid command"}
	}
	if s.ring == nil {
		return keyReply{Problem: "runs without encryption"}
	}
	keys, err := n.editKeyring(s, func(ring keyring.Ring) (keyring.Ring, error) {
		if command.Verb != KeysList && n.refusesKeyCommands.Load() {
			return nil, errors.New("follows the cluster state; upgrade the sender")
		}

		return changed(ring, command)
	})
	reply := keyReply{Keys: keys}
	if err != nil {
		reply.Problem = err.Error()[:min(len(err.Error()), maxProblemText)]
	}

	return reply
}

// changed returns the keyring after a command, or the reason why the command is impossible. It is idempotent.
func changed(r keyring.Ring, command keyCommand) (keyring.Ring, error) {
	at := slices.Index(r.Fingerprints(), command.Key)
	switch command.Verb {
	case KeysList:
		return r, nil
	case KeysInstall:
		key, err := keyring.ParseKey(command.Key)
		switch {
		case err != nil:
			return nil, err
		case r.Has(key):
			return r, nil
		case len(r) >= keyring.MaxKeys:
			return nil, fmt.Errorf("has %d keys already; remove some", len(r))
		}

		return append(slices.Clone(r), key), nil
	case KeysUse:
		if at < 0 {
			return nil, errors.New("does not have that key")
		}

		return append(keyring.Ring{r[at]}, r.Without(r[at])...), nil
	case KeysRemove:
		switch at {
		case -1:
			return r, nil
		case 0:
			return nil, errors.New("encrypts with that key")
		}

		return r.Without(r[at]), nil
	}

	return nil, errors.New("does not know the command")
}
