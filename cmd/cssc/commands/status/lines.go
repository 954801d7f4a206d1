package status

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// replicaLines is ReplicationGrid for the plain status.
func replicaLines(views []levels.ReplicationView) string {
	var lines strings.Builder
	for _, view := range views {
		for _, r := range view.Replicas {
			inSync := ""
			lag := ""
			if view.HasSet {
				inSync = cli.YesNo(r.InSync)
			}
			if r.LagBytes != levels.LagUnknown {
				lag = strconv.FormatInt(r.LagBytes, 10)
			}
			fmt.Fprintf(&lines, "replica %s node=%s in_sync=%s lag_bytes=%s state=%s obstacle=%s%s\n",
				cli.Quoted(view.Component), cli.Quoted(string(r.Node)), cli.OrDash(inSync), cli.OrDash(lag), cli.Quoted(r.State),
				cli.Quoted(r.Obstacle), cli.Optional(" group=", view.Group))
		}
	}

	return lines.String()
}

// overviewLines formats the services, the checks and the decisions for scripts.
func overviewLines(overview diagnose.Overview) string {
	var lines strings.Builder
	for _, s := range overview.Services {
		fmt.Fprintf(&lines, "service %s node=%s kind=%s target=%s state=%s why=%s%s\n",
			cli.Quoted(s.Name), cli.Quoted(string(s.Node)), cli.Quoted(string(s.Kind)), cli.Quoted(s.Target.String()), cli.Quoted(string(s.State)),
			cli.Quoted(s.Reason), cli.Optional(" group=", s.Group))
	}
	for _, c := range overview.Checks {
		fmt.Fprintf(&lines, "check %s node=%s kind=%s target=%s unit=%s state=%s output=%s%s\n",
			cli.Quoted(c.Name), cli.Quoted(string(c.Node)), cli.Quoted(c.Kind), cli.Quoted(c.Target), cli.Quoted(c.Unit),
			cli.Quoted(string(c.State)), cli.Quoted(c.Output), cli.Optional(" group=", c.Group))
	}
	for _, d := range overview.Decisions {
		fmt.Fprintf(&lines, "decision %s rule=%s text=%s do=%s%s\n",
			cli.Quoted(string(d.Node)), cli.Quoted(string(d.Rule)), cli.Quoted(d.Text), cli.Quoted(d.Advice), cli.Optional(" group=", d.Group))
	}

	return lines.String()
}

// pauseLine describes the pause for scripts. It is empty without one.
func pauseLine(a *cli.App, status *levels.Status) string {
	pause := status.Pause
	if pause == nil {
		return ""
	}

	return fmt.Sprintf("pause %s since=%s until=%s seconds_left=%d by=%s reason=%s\n", cli.Quoted(string(pause.Master)),
		pause.Since.Format(time.RFC3339), pause.Until.Format(time.RFC3339), max(0, pause.Until.Sub(a.Now())/time.Second),
		cli.Quoted(pause.By), cli.Quoted(pause.Reason))
}

// statusLines formats the status for scripts: one fact per line, with its kind, its name and
// key=value pairs.
func statusLines(a *cli.App, status *levels.Status, overview diagnose.Overview) string {
	var lines strings.Builder
	fmt.Fprintf(&lines,
		"cluster %s master=%s master_ready=%s vice=%s term=%d quorate=%s headless=%s election=%s voters=%d voters_heard=%d why=%s\n",
		cli.Quoted(status.Cluster), cli.Quoted(string(status.Master)), cli.YesNo(status.IsServing()),
		cli.Quoted(string(status.Vice)), status.Term, cli.YesNo(status.Quorate), cli.YesNo(status.Headless),
		cli.Quoted(status.Election), status.Voters, status.VotersHeard, cli.Quoted(status.Why))
	for _, node := range status.Nodes {
		fmt.Fprintf(&lines, "node %s self=%s role=%s state=%s eligible=%s qualified=%s",
			cli.Quoted(string(node.Node)), cli.YesNo(node.Self), node.Role, render.StateText(status, node), cli.YesNo(node.Eligible),
			cli.YesNo(node.Qualified))
		if node.Self {
			fmt.Fprintf(&lines, " ready=%s level=%s", cli.YesNo(status.Ready), cli.OrDash(render.ReachedLevel(status.Reached, status.ReachedAny)))
		} else {
			fmt.Fprintf(&lines, " level=%s", cli.OrDash(render.ReachedLevel(node.Reached, node.ReachedAny)))
		}
		fmt.Fprintf(&lines, " why=%s vote=%s alive=%s in_step=%s\n", cli.Quoted(render.NodeWhy(node, status)),
			cli.YesNo(node.Vote), cli.YesNo(node.Alive), cli.YesNo(node.InStep))
	}
	if g := status.Guarantee; g.Kind != "" {
		fmt.Fprintf(&lines, "guarantee %s text=%s\n", cli.Quoted(string(g.Kind)), cli.Quoted(g.Text))
	}
	for _, g := range status.Groups {
		fmt.Fprintf(&lines, "group %s master=%s master_ready=%s vice=%s term=%d role=%s state=%s\n", cli.Quoted(g.Name),
			cli.Quoted(string(g.Master)), cli.YesNo(g.IsServing), cli.Quoted(string(g.Vice)), g.Term, g.Role, g.State)
	}
	lines.WriteString(pauseLine(a, status))
	lines.WriteString(overviewLines(overview))
	lines.WriteString(replicaLines(status.Replication) + replicaLines(overview.GroupReplication))
	if status.Run != nil {
		lines.WriteString(render.RunLines(status.Run))
	}
	for _, operation := range runningOperations(status) {
		fmt.Fprintf(&lines, "operation %d kind=%s node=%s step=%s\n", operation.ID, operation.Kind,
			cli.Quoted(string(operation.Node)), cli.Quoted(operation.Step))
	}
	for _, item := range append(diagnose.Attention(status), diagnose.OfGroups(status)...) {
		fmt.Fprintf(&lines, "attention %s\n", cli.Quoted(item.Text))
	}

	return lines.String()
}
