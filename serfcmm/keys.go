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

// KeyHolder is the reply of one node.
type KeyHolder struct {
	Node levels.NodeID
	// Problem explains why the node has not listed its keys.
	Problem string
	// Keys are the fingerprints of its keyring, the encrypting key first.
	Keys []string
}

// KeyReport has the keys of every node of the table.
type KeyReport struct {
	Nodes []KeyHolder
}

const (
	keyAttempts = 5
	// keyTimeout limits a query including its repetitions.
	keyTimeout = 10 * time.Second
	// listQuery is the payload of the only query.
	listQuery = `{"verb":"list"}`
)

// ErrIncomplete means that not every listed node has listed its keys; the report names them.
var ErrIncomplete = errors.New("not every node of the node table has confirmed")

// keyReply is the answer of one node.
type keyReply struct {
	Keys    []string `json:"keys"`
	Problem string   `json:"problem,omitempty"`
}

// ListKeys asks all nodes for their keys. It repeats the query for those that have not replied, since queries may be lost. The report
// is also valid with ErrIncomplete. Other errors are ErrAway, and keyring.ErrKeyring without encryption.
func (n *Node) ListKeys(ctx context.Context) (KeyReport, error) {
	s := n.session.Load()
	switch {
	case s == nil:
		return KeyReport{}, ErrAway
	case s.ring == nil:
		return KeyReport{}, fmt.Errorf("%w: this cluster runs without encryption", keyring.ErrKeyring)
	}
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	replies := map[levels.NodeID]keyReply{}
	for attempt := range keyAttempts {
		missing := n.unanswered(replies)
		if attempt > 0 { // a list is of use without the nodes that are down
			down := n.missingNodes(s)
			missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(down, levels.NodeID(name)) })
		}
		if len(missing) == 0 || ctx.Err() != nil {
			break
		}
		param := &serf.QueryParam{FilterNodes: missing, Timeout: queryTimeout}
		response, err := s.serf.Query(keysName, n.wrapEvent([]byte(listQuery)), param)
		if err != nil {
			return KeyReport{}, fmt.Errorf("send key command: %w", err)
		}
		s.notifyNews()
		n.collect(ctx, response, replies, len(missing))
	}

	return n.keyReport(replies)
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

func (n *Node) keyReport(replies map[levels.NodeID]keyReply) (KeyReport, error) {
	var report KeyReport
	var problems []string
	for _, peer := range n.table.Load().peers {
		reply, answered := replies[peer.Name]
		holder := KeyHolder{Node: peer.Name, Keys: reply.Keys, Problem: printable(reply.Problem)}
		if !answered {
			holder.Problem = "did not reply"
		}
		if holder.Problem != "" {
			problems = append(problems, string(holder.Node)+" "+holder.Problem)
		}
		report.Nodes = append(report.Nodes, holder)
	}
	if len(problems) > 0 {
		return report, fmt.Errorf("keys list: %w: %s", ErrIncomplete, strings.Join(problems, ", "))
	}

	return report, nil
}

// serveKeyQueries answers the received queries, one at a time.
func (n *Node) serveKeyQueries(ctx context.Context, s *session) {
	receiveUntil(ctx.Done(), s.keyQueries, func(query *serf.Query) {
		text, err := json.Marshal(n.ownKeys(s))
		if err == nil {
			err = query.Respond(text)
		}
		if err != nil {
			n.log.to.WarnContext(ctx, "the reply to a key command was not sent", "cause", err)
		}
	})
}

func (n *Node) ownKeys(s *session) keyReply {
	if s.ring == nil {
		return keyReply{Problem: "runs without encryption"}
	}
	n.keyringMutex.Lock()
	defer n.keyringMutex.Unlock()

	return keyReply{Keys: s.file.Fingerprints()}
}
