package diagnose

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// pauseProblems reports a pause, so that it is not forgotten.
func pauseProblems(status *levels.Status) []levels.Problem {
	if status.Pause == nil {
		return nil
	}
	text := pauseText(status.Pause) + ": no node takes over, and faults are only reported" + resumeObstacle(status.Pause)
	if lacksMaster(status) || status.Pause.Obstacle != "" { // the reason for that names the command that works
		return []levels.Problem{levels.NewProblem(levels.ProblemPaused, text)}
	}

	return []levels.Problem{advise(advice.Paused, text)}
}

func pauseReasons(status *levels.Status) []Reason {
	if status.Pause == nil {
		return nil
	}
	text := fmt.Sprintf("%s: only %s can be master, and faults are only reported", pauseText(status.Pause), status.Pause.Master)
	if lacksMaster(status) || status.Pause.Obstacle != "" {
		return []Reason{bad("pause", levels.ProblemPaused, text+resumeObstacle(status.Pause))}
	}

	return []Reason{bad("pause", levels.ProblemPaused, text, advice.EndPause, advice.ExtendPause)}
}

func resumeObstacle(pause *levels.PauseView) string {
	if pause.Obstacle == "" {
		return ""
	}

	return "; it cannot be ended while " + pause.Obstacle
}

func pauseText(pause *levels.PauseView) string {
	text := fmt.Sprintf("the cluster is paused until %s by %s", pause.Until.Format(time.DateTime+" -0700"), pause.By)
	if pause.Reason != "" {
		text += " (" + pause.Reason + ")"
	}

	return text
}
