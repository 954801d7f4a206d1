package migrate

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/keepalived"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
	"github.com/cssc-ha/cssc/levels"
)

// keepalivedSources returns the files of all nodes, or none outside of a cluster. The command reads its own node's files itself: it
// then needs no agent, and sees what the agent's sandbox hides.
func keepalivedSources(ctx context.Context, a *cli.App, base importer.Base) (sources []keepalived.Source) {
	ctx, cancel := a.Limited(ctx, cli.CallTimeout)
	defer cancel()
	nodes := config.NamesOf(base.Config.Nodes)
	for i, answer := range askAll(ctx, a, nodes, migration.Request{Action: migration.Peek, Tool: "keepalived", WithFiles: true}) {
		file := keepalived.DefaultFile
		if answer.Err == nil {
			file = cmp.Or(answer.Value.File, file)
		}
		source := keepalived.Source{Node: string(answer.Node), Path: file, Supply: supplyOf(answer)}
		isOwn := answer.Node == base.Config.Local.Node
		isRunning := answer.Err == nil && answer.Value.IsActive()
		if info, err := os.Stat(file); isOwn && err == nil && info.Size() > 0 {
			source.Supply = keepalivedconf.Supply{ScriptUser: keepalivedconf.DefaultUser()}
			source.ID, _ = os.Hostname() // without one, the node's name counts
			source.ID, _, _ = strings.Cut(source.ID, ".")
		} else if source.Supply.Config == nil {
			source.Path = ""
		}
		if source.Path == "" && isRunning && source.Supply.Problem == "" {
			source.Supply.Problem = "keepalived runs there, but not with " + file
		}
		if base.Config.Nodes[i].Eligible || isRunning {
			sources = append(sources, source)
		}
	}

	return sources
}

func supplyOf(answer cli.Answer[*migration.Report]) keepalivedconf.Supply {
	var supply keepalivedconf.Supply
	err := answer.Err
	switch {
	case cli.IsAny(err, dbusapi.ErrAccessDenied, dbusapi.ErrInteractionNeeded):
		err = errors.New("only an administrator gets it, so run this as root")
	case errors.Is(err, dbusapi.ErrNoAgent):
		err = errors.New("cssc-agent does not run on this node")
	case cli.IsAny(err, levels.ErrUnreachable, dbusapi.ErrTimeout, context.DeadlineExceeded):
		err = errors.New("the node does not answer")
	case err == nil:
		supply, err = keepalivedconf.Unpack(answer.Value.Files)
	}
	if err != nil {
		supply.Problem = err.Error()
	}

	return supply
}
