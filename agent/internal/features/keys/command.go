package keys

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// keyCommandTimeout bounds all steps of a command, confirmKeysTimeout the wait for the confirmations of one step.
	keyCommandTimeout  = 30 * time.Second
	confirmKeysTimeout = 8 * time.Second
	// confirmKeysInterval is the pause before a node is asked again.
	confirmKeysInterval = 250 * time.Millisecond
	// maxNamedNodes limits the nodes that an error explains.
	maxNamedNodes = 8
)

// confirmKeysRequest asks for a node's keyring after it has followed the committed keys of at least Version.
type confirmKeysRequest struct {
	Version uint64 `json:"version"`
	// Secret is the material of a new key. The node takes it only if its committed state adds that key.
	Secret string `json:"secret,omitempty"`
}

type confirmKeysResponse struct {
	// Version is that of the keys that the node has followed.
	Version uint64 `json:"version"`
	// Keys are fingerprints, the encrypting key first.
	Keys []string `json:"keys"`
	// Nodes is a digest of the names in the node table.
	Nodes string `json:"nodes"`
}

// errOvertaken means that the state is no longer the one that the nodes have confirmed.
var errOvertaken = errors.New("the cluster state has changed meanwhile")

// Keys is agent.Agent.Keys.
func (f *Feature) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	network := f.Network()
	if c := f.Config(); c == nil || c.ClusterOfOne() || network == nil {
		return nil, fmt.Errorf("keys %s: %w", request.Verb, core.ErrNoCluster)
	}
	f.Journal.Log(journal.Election, "topic", "keys", "text", fmt.Sprintf("keys %s, asked by %s", request.Verb, request.By))
	if keyring := f.keyring(); keyring != nil && request.Verb != levels.KeysList {
		if err := f.changeKeys(peer.WithRequester(ctx, cmp.Or(request.By, "an unknown user"), ""), keyring, request); err != nil {
			return nil, err
		}
		f.Journal.NoteCommand(request.By, fmt.Sprintf("keys %s", request.Verb))
	}

	return network.ListKeys(ctx)
}

func (f *Feature) changeKeys(ctx context.Context, keyring port.Keyring, request levels.KeyRequest) error {
	var command agreed.KeyCommand
	var secret string
	switch {
	case request.Verb == levels.KeysRotate:
		secret, command.New = keyring.NewKey()
	case request.Verb == levels.KeysRemove && request.Key != "":
		command.Remove = request.Key
	default:
		return fmt.Errorf("%w: want the verb list, rotate, or remove with a key", levels.ErrInvalid)
	}
	ctx, cancel := context.WithTimeout(ctx, keyCommandTimeout)
	defer cancel()
	release, err := f.Register.AllowCaretaker(ctx)
	if err != nil {
		return err
	}
	defer release()
	state, err := f.Register.ReadUnderMaster(ctx)
	if err != nil {
		return err
	}
	command.Base = state.Keys // an operator's command overtakes any other
	err = f.runKeyCommand(ctx, &command, secret)
	_, isUnconfirmed := errors.AsType[*unconfirmedError](err)
	switch hasTakenEffect := command.IsEffective() || command.New != "" && command.Base.Active == command.New; {
	case err == nil:
	case hasTakenEffect && errors.Is(err, agreed.ErrKeysChanged):
		return fmt.Errorf(advice.KeysOvertaken, levels.ErrUnknownOutcome, agreed.ErrKeysChanged)
	case hasTakenEffect: // a refusal would mean that nothing has changed
		return fmt.Errorf("%w on every node: %s; %s", levels.ErrUnknownOutcome, err.Error(), keyAdvice(&command))
	case isUnconfirmed:
		return fmt.Errorf("%w: %s; %s", levels.ErrRefused, err.Error(), keyAdvice(&command))
	case command.Base.IsChanging() && !errors.Is(err, agreed.ErrKeysChanged):
		return fmt.Errorf("the change of the keys is incomplete, and can be repeated; its next step has failed: %w", err)
	}

	return err
}

// keyAdvice says what an interrupted command has left.
func keyAdvice(command *agreed.KeyCommand) string {
	switch {
	case command.IsEffective():
		return advice.OldKeysRemain
	case command.New != "" && command.Base.Active == command.New:
		return advice.NewKeyPending
	}

	return "the old key stays in use; start or repair those nodes, or remove them from the configuration, then repeat the command"
}

// recordKeys runs the command without a verb, unless this node has the committed keys. If a person has replaced the keyring on all
// nodes, it has others. It returns nil when there is nothing left to record.
func (f *Feature) recordKeys(ctx context.Context, keys agreed.Keys) error {
	isRecorded := func(keys agreed.Keys) error {
		own, err := f.confirm.Call(ctx, f.Self(), confirmKeysRequest{Version: keys.Version})
		if err == nil && (keys.IsChanging() || !keys.Describes(own.Keys)) {
			return errors.New("the nodes have different keys")
		}

		return err
	}
	if isRecorded(keys) == nil {
		return nil
	}
	if away := f.unreachableNodes(); len(away) > 0 {
		return fmt.Errorf("not reachable: %s", problems.Names(away))
	}
	command := agreed.KeyCommand{Base: keys}
	if err := f.runKeyCommand(ctx, &command, ""); err != nil {
		return err
	}

	return isRecorded(command.Base)
}

// runKeyCommand writes the steps of a command, each after every listed node has confirmed the previous one.
func (f *Feature) runKeyCommand(ctx context.Context, command *agreed.KeyCommand, secret string) error {
	state, err := f.Register.ReadUnderMaster(ctx)
	if err != nil {
		return err
	}
	for {
		var isDone bool
		if state.Keys.Version == command.Base.Version {
			isDone, err = f.writeKeyStep(ctx, command, secret, state.Configuration.Generation)
		} else {
			err = command.Overtaken(state.Keys)
		}
		switch {
		case isDone, errors.Is(err, agreed.ErrUnchanged):
			return nil
		case errors.Is(err, agreed.ErrKeysChanged):
			return fmt.Errorf(advice.KeysChangedFirst, levels.ErrRefused, err)
		case err != nil && !errors.Is(err, errOvertaken):
			return err
		case err != nil:
			async.Sleep(ctx, register.PollInterval)
		}
		if state, err = f.Register.ReadUnderMaster(ctx); err != nil {
			return err
		}
	}
}

// writeKeyStep writes one step, unless the keys or the configuration, which lists the nodes, change after it has asked the nodes.
func (f *Feature) writeKeyStep(ctx context.Context, command *agreed.KeyCommand, secret string, generation uint64) (isDone bool, _ error) {
	request := confirmKeysRequest{Version: command.Base.Version}
	if command.Base.Added == command.New {
		request.Secret = secret
	}
	rings, err := f.confirmKeys(ctx, request)
	if err != nil {
		return false, err
	}
	next, err := command.Next(rings)
	if err != nil {
		return false, fmt.Errorf("%w: %w", levels.ErrRefused, err)
	}
	_, err = f.Register.Update(ctx, func(state *agreed.State) error {
		if state.Keys.Version != request.Version || state.Configuration.Generation != generation {
			return errOvertaken
		}
		next.Version = state.Version
		state.SetKeys(next)

		return nil
	})
	if err != nil {
		return command.IsEffective() && !next.IsChanging() && !errors.Is(err, errOvertaken), err // the master repeats a mere record
	}

	return command.Wrote(next), nil
}

// unconfirmedError has one reason for each node that has not confirmed a step.
type unconfirmedError struct{ reasons []string }

// Error names the nodes.
func (e *unconfirmedError) Error() string {
	text := "not every node of the node table has confirmed: " + strings.Join(lists.Head(e.reasons, maxNamedNodes), "; ")
	if more := len(e.reasons) - maxNamedNodes; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}

	return text
}

// confirmKeys returns the keyrings of all listed nodes, an *unconfirmedError, or errOvertaken.
func (f *Feature) confirmKeys(ctx context.Context, request confirmKeysRequest) ([]agreed.Keyring, error) {
	ctx, cancel := context.WithTimeout(ctx, confirmKeysTimeout)
	defer cancel()
	c := f.Config()
	answers := async.MapParallel(c.Nodes, peer.MaxConcurrentCalls, func(node config.Node) confirmation {
		return f.confirmKeysOn(ctx, node.Name, request)
	})
	var rings []agreed.Keyring
	var reasons []string
	table := nodeTableDigest(c)
	for i, answer := range answers {
		node := c.Nodes[i].Name

		switch {
		case answer.err == nil && answer.Version != request.Version:
			return nil, errOvertaken
		case answer.err == nil && answer.Nodes != table:
			reasons = append(reasons, fmt.Sprintf("%s has another node table", node))
		case answer.err == nil:
			rings = append(rings, agreed.Keyring{Node: node, Keys: peer.CleanList(answer.Keys)})
		case peer.IsAnswer(answer.err):
			reasons = append(reasons, answer.err.Error())
		case node == c.Levels.Node:
			reasons = append(reasons, fmt.Sprintf("%s: %v", node, answer.err))
		default:
			reasons = append(reasons, fmt.Sprintf("%s did not reply", node))
		}
	}
	if len(reasons) > 0 {
		return nil, &unconfirmedError{reasons}
	}

	return rings, nil
}

// confirmKeysOn asks a node until it confirms, refuses, or ctx ends.
func (f *Feature) confirmKeysOn(ctx context.Context, node levels.NodeID, request confirmKeysRequest) (last confirmation) {
	for {
		var next confirmation
		next.confirmKeysResponse, next.err = f.confirm.Call(ctx, node, request)
		if next.err == nil || last.err == nil || ctx.Err() == nil { // the end of ctx says less than an earlier answer
			last = next
		}
		if next.err == nil || errors.Is(next.err, levels.ErrRefused) || !async.Sleep(ctx, confirmKeysInterval) {
			return last
		}
	}
}

// confirmKeysHere waits until the keyring of this node has followed the state. A node that reloads does not confirm, because it may be
// about to change its node table or its keyring file.
func (f *Feature) confirmKeysHere(ctx context.Context, _ levels.NodeID, request confirmKeysRequest) (confirmKeysResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, confirmKeysTimeout*3/8) // so that the reason reaches the other node
	defer cancel()
	result, err := tasks.Query(ctx, f.Tasks, func(reply chan<- confirmation) {
		if f.Facts.IsReloading.Load() || f.Restart.IsForReload() {
			reply <- confirmation{err: fmt.Errorf("%w: it is loading its configuration", levels.ErrTryAgain)}

			return
		}
		f.waiting = append(f.waiting, waitingConfirmation{request: request, canceled: ctx.Done(), reply: reply})
	})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("%w: it has not received the cluster state, or not written its keyring, in time", levels.ErrTryAgain)
	case err != nil:
	case result.err == nil, errors.Is(result.err, levels.ErrTryAgain), errors.Is(result.err, levels.ErrUnreachable):
		err = result.err
	default:
		err = fmt.Errorf("%w: %w", levels.ErrRefused, result.err)
	}
	result.Nodes = nodeTableDigest(f.Config())

	return result.confirmKeysResponse, err
}

func nodeTableDigest(c *config.Config) string {
	all := lists.Map(c.Nodes, func(node config.Node) string { return string(node.Name) })
	slices.Sort(all)
	sum := sha256.Sum256([]byte(strings.Join(all, "\n")))

	return hex.EncodeToString(sum[:8])
}
