package node

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func nodesCommand(a *cli.App) *cobra.Command {
	return cli.ListCommand(a, cli.Listing[levels.NodeView]{
		Noun: "node", Name: "nodes", Short: "List the nodes of the cluster", Empty: "no nodes",
		Entries:     func(status *levels.Status) []levels.NodeView { return status.Nodes },
		NameOf:      func(node levels.NodeView) string { return string(node.Node) },
		Completions: cli.NodeOffers(cli.AnyNode),
		Table:       func(status *levels.Status, nodes []levels.NodeView) *cli.Grid { return nodeTable(a, status, nodes) },
	})
}

func nodeTable(a *cli.App, status *levels.Status, nodes []levels.NodeView) *cli.Grid {
	if a.TerminalOut {
		return narrowNodeTable(a, status, nodes)
	}
	g := cli.NewGrid(
		"NODE", "ROLE", "STATE", "TERM", "ELIGIBLE", "QUALIFIED", "ADDRESS", "SELF",
		"LEVEL", "VOTE", "ALIVE", "HEARD", "IN-STEP", "VERSION", "WHY",
	)
	for _, node := range nodes {
		g.Add(cli.Printable(node.Node), node.Role.String(), render.StateText(status, node),
			cli.Decimal(node.Term), cli.YesNo(node.Eligible), cli.YesNo(node.Qualified),
			cli.Printable(node.Address), cli.YesNo(node.Self), render.ReachedLevel(node.Reached, node.ReachedAny), cli.YesNo(node.Vote),
			cli.YesNo(node.Alive), lastHeardText(a, node), cli.YesNo(node.InStep), cli.Printable(node.Version),
			cli.Printable(render.NodeWhy(node, status)))
	}

	return g
}

// narrowNodeTable returns the list for a terminal; it fits into 80 columns.
func narrowNodeTable(a *cli.App, status *levels.Status, nodes []levels.NodeView) *cli.Grid {
	p := a.Paint()
	g := cli.NewGrid("NODE", "ROLE", "STATE", "LEVEL", "VOTE", "HEARD", "CONFIG", "VERSION", "ADDRESS")
	for _, node := range nodes {
		config := "same"
		switch {
		case node.ConfigHash == "":
			config = ""
		case !node.InStep:
			config = p.Bad("differs")
		}
		g.Add(p.Name(node.Node), render.RoleText(p, node), render.Presence(p, status, node), render.ReachedLevel(node.Reached, node.ReachedAny),
			voteText(p, node),
			lastHeardText(a, node), config, cli.Printable(node.Version), cli.Printable(node.Address))
	}
	render.DropIdleLevels(g, status)
	if g.Render(p, a.Width()) != g.Render(p, 0) {
		moveVersions(a, g, nodes)
	}

	return g
}

// moveVersions replaces the column VERSION by a line for each version below the table.
func moveVersions(a *cli.App, g *cli.Grid, nodes []levels.NodeView) {
	g.Drop("VERSION")
	for _, node := range nodes {
		names := diagnose.NodeNames(nodes, func(other levels.NodeView) bool { return other.Version == node.Version })
		if node.Version != "" && names[0] == node.Node {
			g.Notes = append(g.Notes, cli.Wrapped(cli.Printable("version "+node.Version+": "+diagnose.JoinNodes(names, ", ")), 2, a.Width()))
		}
	}
}

// voteText describes the vote of a node as the voters have agreed on it.
func voteText(p cli.Painter, node levels.NodeView) string {
	switch {
	case node.Unlisted:
		return p.Warn("unlisted")
	case node.VotePending:
		return p.Warn("pending")
	default:
		return cli.YesNo(node.Vote)
	}
}

// lastHeardText returns the age of the last message from another node.
func lastHeardText(a *cli.App, node levels.NodeView) string {
	switch {
	case node.Self:
		return ""
	case node.Alive:
		return "now"
	case node.Heard == 0:
		return "never"
	default:
		return a.Since(node.Heard) + " ago"
	}
}

// nodeListCommand is cssc nodes.
func nodeListCommand(a *cli.App) *cobra.Command {
	cmd := nodesCommand(a)
	cmd.Use = "list [NODE ...]"
	cmd.Example = "  cssc node list"

	return cmd
}
