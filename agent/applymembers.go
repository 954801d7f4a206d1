package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// maxConcurrentCalls is the maximum number of open requests to nodes.
const maxConcurrentCalls = 32

// checkRequest asks a node whether it could install a text. It changes nothing.
type checkRequest struct {
	File []byte `json:"file"`
}

type checkResponse struct {
	// Generation is the one that the node has installed.
	Generation  uint64 `json:"generation"`
	Fingerprint string `json:"fingerprint"`
	// IsActive means that the node has the text in its file and has loaded it.
	IsActive bool `json:"active,omitempty"`
	// Edit is the digest of an edited file that the text would replace.
	Edit string `json:"edit,omitempty"`
	// Warnings describe the services that would stop, given what the node has loaded.
	Warnings []string `json:"warnings,omitempty"`
	// Services are the effects of the changed [[service]] entries.
	Services []serviceEffect `json:"services,omitempty"`
}

var errApplyForbidden = fmt.Errorf(
	"%w: other nodes may not replace its configuration; add \"apply\" to security.remote_operations there", levels.ErrRefused)

func (a *Agent) handleCheck(ctx context.Context, _ levels.NodeID, request checkRequest) (any, error) {
	a.logCheck(ctx, string(request.File))

	return a.checkInstall(ctx, string(request.File))
}

// logCheck records the check of a text, which runs the resource and fence agents that it names for their metadata.
func (a *Agent) logCheck(ctx context.Context, text string) {
	a.logRun(ctx, "check of a configuration", "digest", config.SharedDigest(text))
}

// checkInstall finds out what the installation of a text would do on this node.
func (a *Agent) checkInstall(ctx context.Context, shared string) (answer checkResponse, _ error) {
	c := agreed.Configuration{Text: shared, Digest: config.SharedDigest(shared)}
	var work *installation
	if err := a.callAndWait(ctx, func(l *loop) {
		work, answer.Generation = l.files.newInstallation(c, l.files.cluster), l.files.generation()
	}); err != nil {
		return checkResponse{}, err
	}
	p, err := a.prepare(ctx, work)
	if err == nil {
		err = a.checkNewAddresses(ctx, &p.next)
	}
	if err != nil {
		return checkResponse{}, err
	}
	if answer.Fingerprint, answer.IsActive = p.next.Fingerprint, p.isActive; p.step == agreed.FileKeepEdit {
		answer.Edit = config.SharedDigest(p.onDisk)
	}
	if answer.Services, err = a.checkServices(ctx, &p.next); err != nil {
		return checkResponse{}, err
	}
	answer.Warnings = serviceWarnings(a.config.Load(), &p.next)
	for _, warning := range p.next.Warnings {
		if warning.Key == "address" {
			answer.Warnings = append(answer.Warnings, warning.Text)
		}
	}

	return answer, nil
}

// checkMembers lets every reachable node check the file.
func (r *applyRun) checkMembers(ctx context.Context) error {
	type result struct {
		answer checkResponse
		err    error
	}
	if err := r.checkNetworks(); err != nil {
		return err
	}
	var problems []error
	for _, got := range mapParallel(r.members, maxConcurrentCalls, func(node levels.NodeID) (got result) {
		got.answer, got.err = r.checkMember(ctx, node)

		return got
	}) {
		if r.checks = append(r.checks, got.answer); got.err != nil {
			problems = append(problems, got.err)
		}
	}

	return firstOf(problems)
}

func (r *applyRun) checkMember(ctx context.Context, node levels.NodeID) (checkResponse, error) {
	if node == r.self() {
		answer, err := r.checkInstall(ctx, r.text)
		if err != nil {
			err = fmt.Errorf("%s: %w", node, err)
		}

		return answer, err
	}
	answer, err := runJob[checkResponse](ctx, r.Agent, node, methodCheck, checkRequest{[]byte(r.text)})
	switch differing := config.Differences(r.next.Fingerprint, answer.Fingerprint); {
	case isUnknownRequest(err):
		err = fmt.Errorf("%w: %s runs an older release, which cannot take the file: upgrade it first, "+
			"or copy the file to every node and run there: cssc reload", levels.ErrRefused, node)
	case err == nil && len(differing) > 0:
		err = fmt.Errorf("%w: %s would have another %s: make conf.d and compat.toml in /etc/cssc the same there",
			levels.ErrRefused, node, strings.Join(differing, ", "))
	}

	return answer, err
}

// firstOf joins the texts of all errors, sorted. The result wraps the first of them.
func firstOf(problems []error) error {
	if len(problems) == 0 {
		return nil
	}
	slices.SortFunc(problems, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	all := problems[0]
	for _, problem := range problems[1:] {
		all = fmt.Errorf("%w; %s", all, problem.Error())
	}

	return all
}

// isUnknownRequest reports whether the node runs a release that does not know the request.
func isUnknownRequest(err error) bool {
	return slices.ContainsFunc(levels.ObstaclesOf(err), func(p levels.Problem) bool { return p.Kind == levels.ProblemUnknownRequest })
}
