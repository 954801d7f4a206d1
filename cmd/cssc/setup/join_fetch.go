package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	// fetchTimeout limits one request to a member.
	fetchTimeout = 5 * time.Second
	// restartTimeout is how long a member may be restarting its agent, and so refuse connections.
	restartTimeout = 2 * time.Second
)

// findKeys sets the keys that the member accepts, and returns its first response, which names its cluster.
func (e *enrollment) findKeys(ctx context.Context, address string) (peerwire.FileResponse, error) {
	if !e.flags.HasToken {
		var answer peerwire.FileResponse
		var err error
		e.member = nodeaddr.AddPort(address, config.DefaultPort)
		if e.flags.Keyring != "" {
			e.keys, err = keyring.Load(e.flags.Keyring)
		}
		if err == nil {
			answer, err = e.fetch(ctx, peerwire.FileRequest{})
		} else {
			err = cli.Fail(cli.Refused, err, "run cssc token on a member, and here the command that it prints")
		}
		if !e.flags.MayAskForToken || !cli.IsAny(err, fs.ErrNotExist, errWrongKey) {
			return answer, err
		}
	}
	given, err := e.flags.ReadToken(ctx)
	if err != nil {
		return peerwire.FileResponse{}, err
	}
	e.member = nodeaddr.AddPort(address, given.Port)
	e.keys = given.Keys

	return e.fetch(ctx, peerwire.FileRequest{})
}

// ErrNoAnswer means that no agent listens at the address of a join.
var ErrNoAnswer = errors.New("does not answer")

var errWrongKey = errors.New("does not accept the key")

// fetch sends a request to the member, and repeats it while the agent there starts.
func (e *enrollment) fetch(ctx context.Context, request peerwire.FileRequest) (peerwire.FileResponse, error) {
	data, err := json.Marshal(request)
	if err == nil {
		data, err = json.Marshal(peerwire.Request{Version: peerwire.Version, Ask: peerwire.MethodFile, Body: data})
	}
	if err != nil {
		return peerwire.FileResponse{}, err
	}
	var answer peerwire.FileResponse
	err = cli.Poll(ctx, "an answer from "+e.member, restartTimeout, func(*cli.Wait) (bool, error) {
		answer, err = e.fetchOnce(ctx, data)

		return !cli.IsAny(err, syscall.ECONNREFUSED, levels.ErrTryAgain), err
	})

	return answer, err
}

func (e *enrollment) fetchOnce(ctx context.Context, request []byte) (peerwire.FileResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var (
		response peerwire.Response
		file     peerwire.FileResponse
	)
	data, err := e.Machine.Ask(ctx, e.member, e.keys, e.before.name, request)
	if err == nil {
		err = json.Unmarshal(data, &response)
	}
	if err == nil && len(response.Body) > 0 {
		err = json.Unmarshal(response.Body, &file)
	}
	switch _, port := nodeaddr.Split(e.member); {
	case errors.Is(err, serfcmm.ErrNoAnswer):
		return peerwire.FileResponse{}, cli.Refusef("%s %w, which is from another cluster or was replaced by cssc keys rotate", e.member,
			errWrongKey).WithHints(TokenHint)
	case cli.IsAny(err, serfcmm.ErrUnreached, context.DeadlineExceeded):
		return peerwire.FileResponse{}, cli.Fail(cli.Unreachable, fmt.Errorf("%s %w: %w", e.member, ErrNoAnswer, rootCause(err)),
			"check on that node that it is in a cluster and has this address: cssc node list", firewallHint(port))
	case err != nil:
		return peerwire.FileResponse{}, cli.Fail(cli.Usage, err, TokenHint)
	case response.Refusal == nil:
		return file, nil
	case response.Refusal.Kind == peerwire.KindTryAgain:
		return peerwire.FileResponse{}, fmt.Errorf("%s: %w", e.member, levels.ErrTryAgain)
	default:
		return peerwire.FileResponse{}, cli.Refusef("%s: %s", e.member, response.Refusal.Text)
	}
}

// rootCause returns the error of the kernel, if there is one.
func rootCause(err error) error {
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("timed out")
	}

	return err
}

// checkListed refuses a file that does not list this machine.
func (e *enrollment) checkListed(text []byte) error {
	nodes := listedNodes(text)
	e.before.shortenName(nodes)
	name := e.before.name
	if names := config.NodeNames(string(text)); len(names) == 0 || slices.Contains(names, name) {
		return nil
	}
	listed := config.NamesOf(nodes)
	hints := []string{
		fmt.Sprintf("add it, on a member: cssc node add %s=ADDRESS", shell.Quote(string(name))),
		"or give it the name of a listed node: hostnamectl set-hostname NODE",
	}
	if likely := likelyName(nodes); likely != "NODE" {
		hints = []string{fmt.Sprintf("it has the address of %s; to give it that name: hostnamectl set-hostname %[1]s", likely)}
	}

	return cli.Refusef("this machine is called %s, and the cluster lists only: %s", name, diagnose.JoinNodes(listed, " ")).WithHints(hints...)
}

// listedNodes returns the names and addresses of a file, or nothing if it is invalid.
func listedNodes(text []byte) []config.Node {
	var file struct{ Node []config.Node }
	_, _ = toml.Decode(string(text), &file)
	for i := range file.Node {
		file.Node[i].Address = nodeaddr.AddPort(file.Node[i].Address, config.DefaultPort)
	}

	return file.Node
}

// fetchAsNew returns the file for a new member. The cluster refuses the name of a live node. If this machine has that node's address,
// and no agent listens there, the cluster has not yet noticed the end of the last agent, so the request is repeated.
func (e *enrollment) fetchAsNew(ctx context.Context, nodes []config.Node) (peerwire.FileResponse, error) {
	isSuccessor := slices.ContainsFunc(nodes, func(node config.Node) bool {
		return node.Name == e.before.name && tryAddress(ctx, node.Address) == nil
	})
	var answer peerwire.FileResponse
	err := cli.Poll(ctx, "the cluster to admit the name "+string(e.before.name), contactTimeout, func(*cli.Wait) (_ bool, err error) {
		answer, err = e.fetch(ctx, peerwire.FileRequest{Joining: true})
		code, _ := cli.Classify(err)

		return !isSuccessor || !cli.HasStatus(err) || code != cli.Refused, err
	})

	return answer, err
}

// fetchFile returns the file of the cluster. A member gets none unless the agreed one is newer than its own.
func (e *enrollment) fetchFile(ctx context.Context, cluster store.HexID) (peerwire.FileResponse, error) {
	agreed, err := e.fetch(ctx, peerwire.FileRequest{Cluster: cluster})
	if err = cmp.Or(err, e.checkListed(agreed.File)); err != nil {
		return agreed, err
	}
	if !e.isOwnCluster {
		return e.fetchAsNew(ctx, listedNodes(agreed.File))
	}
	own, _ := e.Machine.store().LoadApplied() // without it, any generation is newer
	hasFile := len(e.before.config.Nodes) > 0
	if status := e.before.status; hasFile && (own.Generation >= agreed.Generation || status != nil && status.Master != "") {
		agreed.File = nil
	}

	return agreed, nil
}
