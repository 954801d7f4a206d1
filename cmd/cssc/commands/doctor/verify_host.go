package doctor

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/units"
)

// systemLimits holds the time limits of the operating system; 0 = unknown.
type systemLimits struct {
	window, stopTimeout time.Duration
	// unknown explains which limit could not be read, if any.
	unknown string
}

// readLimits reads the limits from logind and systemd. Without systemd they stay unknown, because
// verify also works there.
func readLimits(ctx context.Context) systemLimits {
	ctx, cancel := context.WithTimeout(ctx, cli.SystemTimeout)
	defer cancel()
	system := cli.ConnectSystemd(ctx)
	window, err := system.InhibitDelay(ctx)
	if err != nil {
		return systemLimits{unknown: "InhibitDelayMaxSec= of logind is unknown: " + err.Error()}
	}
	stop, err := system.StopTimeout(ctx, names.LeaveUnit)
	if err != nil {
		return systemLimits{window: window, unknown: "TimeoutStopSec= of cssc-leave.service is unknown: " + err.Error()}
	}

	return systemLimits{window: window, stopTimeout: stop}
}

// checkGraph checks the units that are installed on this machine.
func checkGraph(ranges units.LevelRanges) []finding {
	loaded, _ := config.Load(names.ConfigDir) // the callers report an invalid one

	return lists.Map(listedUnits(loaded).CheckGraph("", ranges), graphFinding)
}

func graphFinding(found units.Finding) finding {
	return finding{Severity: "warning", Check: "unit graph", Key: found.Unit, Text: found.Text, line: found.String()}
}
