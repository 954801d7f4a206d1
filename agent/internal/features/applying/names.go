package applying

import (
	"context"
	"errors"
	"fmt"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/levels"
)

// Before an apply changes anything, each reachable node looks for the names that it would need. A standby would otherwise miss one
// only after a failover.

// maxMissingNames limits the findings of a node in its answer, and those in a plan or a refusal.
const maxMissingNames = 16

type namesAnswer struct {
	Missing []missingName `json:"missing,omitempty"`
	// Error is why the node could not look.
	Error string `json:"error,omitempty"`
}

type missingName struct {
	Entry  string `json:"entry"`
	Reason string `json:"reason"`
	// IsBlocking is set for a name that is new to an eligible node. Any other must not hold up an unrelated change.
	IsBlocking bool `json:"blocking,omitempty"`
}

// findNames looks for the names of a configuration on this node.
func (f *Feature) findNames(ctx context.Context, next *config.Config) namesAnswer {
	if len(needs.Optional(next, f.Self())) == 0 {
		return namesAnswer{}
	}
	missing, err := f.ports.Files.MissingNames(ctx, *next)
	if err != nil {
		return namesAnswer{Error: err.Error()}
	}
	active := needs.Of(new(f.Config().Merged()), f.Self())
	found := lists.FilterMap(missing, func(m needs.Missing) (missingName, bool) {
		return missingName{
			Entry: peer.Clean(m.Subject()), Reason: peer.Clean(m.Reason),
			IsBlocking: next.Levels.Eligible && !needs.Has(active, m.Name),
		}, !m.IsRequired()
	})
	isBlocking := func(m missingName) bool { return m.IsBlocking }
	found = append(lists.Filter(found, isBlocking), lists.Without(found, isBlocking)...)

	return namesAnswer{Missing: lists.Head(found, maxMissingNames)}
}

// reviewNames returns the lines of the plan about the names.
func (r *run) reviewNames() ([]levels.ConfigStep, error) {
	answers := lists.Map(r.checks, func(check checkResponse) namesAnswer { return check.Names })

	return judgeNames(r.members, answers, r.asked.Force)
}

// judgeNames describes each finding once for all nodes that have it. Without force, a blocking one is an error.
func judgeNames(nodes []levels.NodeID, answers []namesAnswer, force bool) (steps []levels.ConfigStep, _ error) {
	var found []missingName
	nodesOf := map[missingName][]levels.NodeID{}
	for i, answer := range answers {
		if answer.Error != "" {
			text := fmt.Sprintf("the names in the file were not checked on %s: %s", nodes[i], answer.Error)
			steps = append(steps, warningSteps(text+advice.VerifyAfterApply)...)
		}
		for _, missing := range answer.Missing {
			found = lists.AppendNew(found, missing)
			nodesOf[missing] = append(nodesOf[missing], nodes[i])
		}
	}
	var refusals []error
	for _, missing := range found {
		text := peer.Clean(fmt.Sprintf("%s cannot work on %s: %s", missing.Entry, sortedNames(nodesOf[missing]), missing.Reason))
		switch {
		case !missing.IsBlocking:
			steps = append(steps, warningSteps(text)...)
		case force:
			steps = append(steps, warningStep(agreed.StepMissingName, text, nodesOf[missing]...))
		case len(refusals) < maxMissingNames:
			refusals = append(refusals, errors.New(text))
		}
	}
	if len(refusals) > 0 {
		return nil, fmt.Errorf("%w: %w; correct the name or add what is missing, and use --force only if that comes with the role or later",
			levels.ErrRefused, firstOf(refusals))
	}

	return steps, nil
}
