package twins

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// splitShown is how long the status shows a split that has ended.
const splitShown = time.Hour

// splits puts a time with two masters into the log and the cluster state, so that both nodes show it.
type splits struct {
	*host.Host

	overlap election.Overlap
	// unwritten is the split that the cluster state lacks, or zero.
	unwritten agreed.Split
	writer    *register.Keeper
	// shownUntil is the end of the problem in the status, or 0.
	shownUntil levels.Instant
}

func addSplits(h *host.Host) {
	s := &splits{Host: h, writer: h.Register.NewKeeper("split", register.RetryInterval)}
	h.Add(host.Hooks{Follow: s.follow, Deadline: s.deadline})
}

func (s *splits) deadline() levels.Instant {
	return min(s.writer.Deadline(s.unwritten.Node != ""), timers.IfSet(s.shownUntil))
}

func (s *splits) follow(now levels.Instant) {
	if overlap := s.Election.Machine.Overlap(); overlap != s.overlap {
		s.overlap = overlap
		s.unwritten = agreed.Split{
			Node: s.Self(), End: time.Now().Add(overlap.Until.Sub(s.Election.ReadClock())).UTC(), Length: overlap.Until.Sub(overlap.From),
			IsGuessed: overlap.IsGuessed,
		}
		s.Journal.Note(levels.LogEntry{Kind: levels.LogTwoMasters, Node: s.Self(), Text: splitText(s.unwritten)})
	}
	stored := s.Register.Stored().Split
	if stored.End.Equal(s.unwritten.End) && s.Election.Machine.IsCurrent() {
		s.unwritten = agreed.Split{}
	}
	if split := s.unwritten; now >= s.writer.Deadline(split.Node != "") {
		s.writer.Write(func(state *agreed.State) error {
			state.Split = split

			return nil
		})
	}
	s.show(now, cmp.Or(s.unwritten, stored))
}

func (s *splits) show(now levels.Instant, split agreed.Split) {
	const topic = "two masters"
	if age := time.Since(split.End); split.Node == "" || age.Abs() >= splitShown {
		s.shownUntil = 0
		s.Problems.Clear(topic)
	} else {
		s.shownUntil = now.Add(splitShown - age)
		s.Problems.Put(topic, problems.Of(advice.TwoMasters, split.End.Format("15:04:05 UTC"), splitText(split)).WithNode(split.Node))
	}
}

func splitText(split agreed.Split) string {
	const step = 100 * time.Millisecond
	length := max(split.Length.Round(step), step)
	if split.IsGuessed {
		return fmt.Sprintf("another machine, probably the unreachable node, had the master's address too, for up to %v; %s has given up",
			length, split.Node)
	}

	return fmt.Sprintf("both nodes were master for about %v; %s has given up", length, split.Node)
}
