package status

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// factLines is the status for programs: one fact on each line, with fields of the form key=value.
type factLines struct{ strings.Builder }

// add formats like Printf, but quotes each text that needs it, and writes a bool as yes or no.
func (l *factLines) add(format string, values ...any) {
	for i, value := range values {
		if field := reflect.ValueOf(value); field.Kind() == reflect.String {
			values[i] = cli.Quoted(field.String())
		} else if field.Kind() == reflect.Bool {
			values[i] = cli.YesNo(field.Bool())
		}
	}
	fmt.Fprintf(&l.Builder, format, values...)
}

// addInGroup is add, and ends the line with the group unless that is the default one.
func (l *factLines) addInGroup(group, format string, values ...any) {
	l.add(format, values...)
	l.WriteString(cli.Optional(" group=", group) + "\n")
}

// addReplicas is ReplicationGrid for the plain status.
func (l *factLines) addReplicas(views []levels.ReplicationView) {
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
			l.addInGroup(view.Group, "replica %s node=%s in_sync=%s lag_bytes=%s state=%s obstacle=%s", view.Component, r.Node, inSync, lag,
				r.State, r.Obstacle)
		}
	}
}

// addOverview formats the services, the checks and the decisions for scripts.
func (l *factLines) addOverview(overview diagnose.Overview) {
	for _, s := range overview.Services {
		l.addInGroup(s.Group, "service %s node=%s kind=%s target=%s state=%s why=%s", s.Name, s.Node, s.Kind, s.Target.String(), s.State,
			s.Reason)
	}
	for _, c := range overview.Checks {
		l.addInGroup(c.Group, "check %s node=%s kind=%s target=%s unit=%s state=%s output=%s", c.Name, c.Node, c.Kind, c.Target, c.Unit,
			c.State, c.Output)
	}
	for _, d := range overview.Decisions {
		l.addInGroup(d.Group, "decision %s rule=%s text=%s do=%s", d.Node, d.Rule, d.Text, d.Advice)
	}
}

// statusLines formats the status for scripts: one fact per line, with its kind, its name and
// key=value pairs.
func statusLines(a *cli.App, status *levels.Status, overview diagnose.Overview) string {
	var lines factLines
	lines.add("cluster %s master=%s master_ready=%v vice=%s term=%d quorate=%v headless=%v election=%s voters=%d voters_heard=%d why=%s\n",
		status.Cluster, status.Master, status.IsServing(), status.Vice, status.Term, status.Quorate, status.Headless, status.Election,
		status.Voters, status.VotersHeard, status.Why)
	for _, node := range status.Nodes {
		lines.add("node %s self=%v role=%s state=%s eligible=%v qualified=%v", node.Node, node.Self, node.Role, render.StateText(status, node),
			node.Eligible, node.Qualified)
		if node.Self {
			lines.add(" ready=%v level=%s", status.Ready, render.ReachedLevel(status.Reached, status.ReachedAny))
		} else {
			lines.add(" level=%s", render.ReachedLevel(node.Reached, node.ReachedAny))
		}
		lines.add(" why=%s vote=%v alive=%v in_step=%v\n", render.NodeWhy(node, status), node.Vote, node.Alive, node.InStep)
	}
	if g := status.Guarantee; g.Kind != "" {
		lines.add("guarantee %s text=%s\n", g.Kind, g.Text)
	}
	for _, g := range status.Groups {
		lines.add("group %s master=%s master_ready=%v vice=%s term=%d role=%s state=%s\n", g.Name, g.Master, g.IsServing, g.Vice, g.Term, g.Role,
			g.State)
	}
	if pause := status.Pause; pause != nil {
		lines.add("pause %s since=%s until=%s seconds_left=%d by=%s reason=%s\n", pause.Master, pause.Since.Format(time.RFC3339),
			pause.Until.Format(time.RFC3339), max(0, pause.Until.Sub(a.Now())/time.Second), pause.By, pause.Reason)
	}
	lines.addOverview(overview)
	lines.addReplicas(slices.Concat(status.Replication, overview.GroupReplication))
	if status.Run != nil {
		lines.WriteString(render.RunLines(status.Run))
	}
	for _, operation := range runningOperations(status) {
		lines.add("operation %d kind=%s node=%s step=%s\n", operation.ID, operation.Kind, operation.Node, operation.Step)
	}
	for _, item := range append(diagnose.Attention(status), diagnose.OfGroups(status)...) {
		lines.add("attention %s\n", item.Text)
	}

	return lines.String()
}
