package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// statusScreen formats the status for a terminal, the most important first.
func statusScreen(a *cli.App, status *levels.Status, overview diagnose.Overview) string {
	nodes := nodeGrid(a, status, "  ")
	render.DropIdleLevels(nodes, status)
	blocks := []string{clusterText(a, status) + "\n" + guaranteeText(a, status), nodes.Render(a.Paint(), a.Width()) + "\n"}
	blocks = append(blocks, overviewScreens(a, status, overview)...)
	if views := slices.Concat(status.Replication, overview.GroupReplication); len(views) > 0 {
		blocks = append(blocks, render.ReplicationGrid(a, views).Render(a.Paint(), a.Width())+"\n")
	}
	if status.Run != nil {
		blocks = append(blocks, render.RunScreen(a, status))
	}
	for _, operation := range runningOperations(status) {
		blocks = append(blocks, operationText(a, operation)+"\n")
	}

	return strings.Join(blocks, "\n") + cli.Optional("\n", decisionScreen(a, overview)) + cli.Optional("\n", attentionScreen(a, status))
}

// decisionScreen lists what the nodes do about their faults below a heading; it is empty if there are none.
func decisionScreen(a *cli.App, overview diagnose.Overview) string {
	var screen strings.Builder
	for _, d := range overview.Decisions {
		text := cli.Optional("in group ", d.Group)
		if text != "" {
			text += ", "
		}
		text += d.Text
		if d.Advice != "" {
			text += fmt.Sprintf("; on %s: %s", d.Node, d.Advice)
		}
		fmt.Fprintf(&screen, "  - %s\n", cli.Wrapped(cli.Printable(text), 4, a.Width()))
	}

	return cli.Optional(a.Paint().Strong("recovery")+"\n", screen.String())
}

// attentionScreen lists the problems other than a held run below a heading; it is empty if there are none.
func attentionScreen(a *cli.App, status *levels.Status) string {
	var screen strings.Builder
	p := a.Paint()
	for _, item := range append(diagnose.Standing(status), diagnose.OfGroups(status)...) {
		fmt.Fprintf(&screen, "  %s %s\n", p.Warn("!"), cli.Wrapped(cli.Printable(item.Text), 4, a.Width()))
	}

	return cli.Optional(p.Warn("needs attention")+"\n", screen.String())
}

func runningOperations(status *levels.Status) []levels.OperationView {
	return lists.Without(status.Operations, func(o levels.OperationView) bool { return o.Result != levels.ResultRunning })
}

// operationText describes an operation in one line.
func operationText(a *cli.App, o levels.OperationView) string {
	details := cli.Optional(", mode ", cli.UnlessZero(o.Mode)) + cli.Optional(", ", o.Step) + cli.Optional(", requested by ", o.By)

	return a.Paint().Strong("operation") + cli.Printable(fmt.Sprintf(" %d: %s of %s%s", o.ID, o.Kind, o.Node, details))
}

// clusterText describes the cluster, its mastership and its quorum in one line.
func clusterText(a *cli.App, status *levels.Status) string {
	p := a.Paint()
	name := p.Strong(cli.Printable(status.Cluster+cli.Optional(", group ", status.Group))) + "  "
	if status.Election == diagnose.ElectionAway {
		return name + p.Warn("this node has left the cluster")
	}
	master := p.Bad("no master")
	switch {
	case status.Master == "":
	case status.MayBeServing():
		master = "master " + p.Name(status.Master) + " " + p.Warn("may be unreachable")
	case status.Outage != "":
		master = "master " + p.Name(status.Master) + " " + p.Bad("not serving")
	case status.MasterReady:
		master = "master " + p.Name(status.Master) + " " + p.Good("ready")
	default:
		master = "master " + p.Name(status.Master) + " " + p.Warn("not ready yet")
	}
	if len(status.Clusters) > 1 {
		name += p.Bad(fmt.Sprintf("split into %d clusters", len(status.Clusters))) + p.Dim(" · ") + "here: "
	}
	vice := cmp.Or(cli.Optional("vice ", p.Name(status.Vice)), p.Dim("no vice"))

	parts := []string{master, vice, "term " + cli.Decimal(status.Term), quorumText(p, status)}
	if status.Succession != nil && status.Vice != "" && diagnose.SurvivesMasterLoss(status) {
		parts = append(parts, p.Good("can fail over"))
	}

	return name + strings.Join(parts, p.Dim(" · ")) +
		cli.Optional(p.Dim(" · "), pauseHeadline(a, status))
}

// guaranteeText is the line below the cluster's, or empty.
func guaranteeText(a *cli.App, status *levels.Status) string {
	const label = "guarantee: "
	if status.Guarantee.Kind == "" {
		return ""
	}

	return a.Paint().Dim(label+cli.Wrapped(cli.Printable(status.Guarantee.Text), len(label), a.Width())) + "\n"
}

// quorumText describes the quorum for the cluster line.
func quorumText(p cli.Painter, status *levels.Status) string {
	switch {
	case status.Quorate && diagnose.HasSeveralVoters(status):
		return p.Good(fmt.Sprintf("quorum %d of %d", status.VotersHeard, status.Voters))
	case status.Quorate:
		return p.Good("quorum")
	case diagnose.HasSeveralVoters(status):
		return p.Bad("no quorum, " + diagnose.QuorumShortfall(status))
	default:
		return p.Bad("no quorum")
	}
}

// nodeGrid lists the nodes. indent begins each line.
func nodeGrid(a *cli.App, status *levels.Status, indent string) *cli.Grid {
	p := a.Paint()
	g := cli.NewGrid(indent+"NODE", "ROLE", "STATE", "LEVEL", "WHY")
	for _, node := range status.Nodes {
		name := p.Name(node.Node)
		level := otherReached(node)
		why := whyText(a, status, node)
		state := render.Presence(p, status, node)
		if node.Self {
			name += p.Dim(" (this node)")
			level = reachedText(status)
		}
		g.Add(indent+name, render.RoleText(p, node), state, level, cli.Printable(why))
	}

	return g
}

// whyText is render.NodeWhy with the length of a silence.
func whyText(a *cli.App, status *levels.Status, node levels.NodeView) string {
	isOtherAgent := !node.Self && !node.Witness && status.Election != diagnose.ElectionAway
	if isOtherAgent && diagnose.IsSilent(node) && node.Heard != 0 {
		return "no messages for " + a.Since(node.Heard)
	}

	return render.NodeWhy(node, status)
}

// otherReached returns the progress of init on another node.
func otherReached(node levels.NodeView) string {
	switch {
	case !node.Alive || !node.ReachedAny:
		return ""
	case node.Reached == levels.Last:
		return "init complete"
	default:
		return "init " + node.Reached.String()
	}
}

// reachedText returns the progress of the run or of init on this node.
func reachedText(status *levels.Status) string {
	switch {
	case status.Run != nil:
		return fmt.Sprintf("%s %s of %d", status.Run.Sequence, status.Run.Level, status.Run.Top)
	case status.Ready:
		return "init complete"
	case status.ReachedAny:
		return "init " + status.Reached.String()
	default:
		return ""
	}
}

// pauseHeadline counts down for the cluster line. It is empty without a pause.
func pauseHeadline(a *cli.App, status *levels.Status) string {
	if status.Pause == nil {
		return ""
	}

	return a.Paint().Warn("paused, " + cli.DurationText(status.Pause.Until.Sub(a.Now())) + " left")
}
