package main

import (
	"context"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// takeoverObstacle returns what keeps the vice from running the master's services, or the zero value. Several obstacles become
// one with all their texts. The master answers it for a switchover: it compares its units with those of the vice.
func takeoverObstacle(ctx context.Context, agent agentPort, status *levels.Status) levels.Problem {
	if status.Master == "" || status.Vice == "" || !status.MasterReady {
		return levels.Problem{}
	}
	obstacles, _ := agent.Obstacles(ctx, request{Kind: levels.OperationSwitchover, To: string(status.Vice)}) // the check is optional
	obstacles = slices.DeleteFunc(obstacles, func(p levels.Problem) bool { return p.Node != status.Vice })
	if len(obstacles) == 0 {
		return levels.Problem{}
	}

	return levels.NewProblem(obstacles[0].Kind, strings.Join(levels.ProblemTexts(obstacles), "; "))
}
