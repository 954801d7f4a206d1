package applying

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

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
	// Findings are those that the text adds.
	Findings []serviceunit.Finding `json:"findings,omitempty"`
	// Names is sent even if it is empty, or version 0.7 would warn that the names were not checked.
	Names namesAnswer `json:"names"`
	// Groups has the hash of each group. GroupLags means that one has not loaded the active configuration.
	Groups    map[string]string `json:"groups,omitempty"`
	GroupLags bool              `json:"group_lags,omitempty"`
}

// logCheck records the check of a text, which runs the resource and fence agents that it names for their metadata.
func (f *Feature) logCheck(ctx context.Context, text string) {
	f.LogRun(ctx, "check of a configuration", "digest", config.SharedDigest(text))
}

// handleCheck finds out what the installation of a text would do on this node.
func (f *Feature) handleCheck(ctx context.Context, from levels.NodeID, request checkRequest) (answer checkResponse, _ error) {
	shared := string(request.File)
	if from != f.Self() { // else checkHere has logged it
		f.logCheck(ctx, shared)
	}
	p, err := f.installer.Preview(ctx, shared)
	if err == nil {
		err = f.checkNewAddresses(ctx, &p.Next)
	}
	if err != nil {
		return checkResponse{}, err
	}
	answer = checkResponse{
		Generation: p.Generation, Fingerprint: p.Next.Fingerprint, IsActive: p.IsActive, Edit: p.Edit,
		Groups: configchange.GroupHashes(&p.Next), GroupLags: p.GroupLags,
	}
	for _, change := range configchange.ByGroup(f.Config(), &p.Next) {
		effects, err := f.checkServices(ctx, change)
		if err != nil {
			return checkResponse{}, err
		}
		answer.Services = append(answer.Services, effects...)
	}
	answer.Warnings = serviceWarnings(f.Config(), &p.Next)
	answer.Findings = f.newFindings(ctx, &p.Next)
	answer.Findings = append(answer.Findings, f.newStopRisks(ctx, &p.Next)...)
	answer.Names = f.findNames(ctx, new(p.Next.Merged()))

	return answer, nil
}

// checkMembers lets every reachable node check the file.
func (r *run) checkMembers(ctx context.Context) error {
	if err := r.checkNetworks(); err != nil {
		return err
	}
	var refusals []peer.Result[checkResponse]
	for _, result := range r.calls.check.All(ctx, r.members, checkRequest{[]byte(r.text)}) {
		r.checks = append(r.checks, result.Answer)
		if result.Err = r.judgeMember(result.Node, result.Answer, result.Err); result.Err != nil {
			refusals = append(refusals, result)
		}
	}

	return firstOf(r.joinEqual(refusals))
}

// joinEqual returns the errors, with one for all nodes that give the same reason.
func (r *run) joinEqual(refusals []peer.Result[checkResponse]) (errs []error) {
	reasonOf := func(refusal peer.Result[checkResponse]) string {
		if refusal.Node == r.Self() { // judgeMember has added the name
			return errors.Unwrap(refusal.Err).Error()
		}

		return peer.Reason(refusal.Err)
	}
	for len(refusals) > 0 {
		first := refusals[0]
		others := []levels.NodeID(nil)
		refusals = slices.DeleteFunc(refusals[1:], func(other peer.Result[checkResponse]) bool {
			if reasonOf(other) == reasonOf(first) {
				others = append(others, other.Node)
			}

			return reasonOf(other) == reasonOf(first)
		})
		if len(others) > 0 {
			first.Err = fmt.Errorf("%w; the same on %s", first.Err, sortedNames(others))
		}
		errs = append(errs, first.Err)
	}

	return errs
}

func (r *run) judgeMember(node levels.NodeID, answer checkResponse, err error) error {
	differing := config.Differences(r.next.Fingerprint, answer.Fingerprint)
	if len(differing) == 0 && !maps.Equal(answer.Groups, configchange.GroupHashes(&r.next)) {
		differing = []string{"group"}
	}
	switch {
	case node == r.Self():
		err = problems.Wrap(err, string(node))
	case err == nil && len(differing) > 0:
		err = fmt.Errorf("%w: %s would have another %s: make conf.d and compat.toml in /etc/cssc the same there",
			levels.ErrRefused, node, strings.Join(differing, ", "))
	}

	return err
}

// firstOf joins the texts of all errors, sorted. The result wraps the first of them.
func firstOf(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	all := errs[0]
	for _, problem := range errs[1:] {
		all = fmt.Errorf("%w; %s", all, problem.Error())
	}

	return all
}
