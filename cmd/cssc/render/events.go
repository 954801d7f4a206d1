package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// PastEvents reconstructs events from the records, the oldest first.
func PastEvents(records []cli.Record) []cli.Event {
	var list []cli.Event
	for _, r := range slices.Backward(records) {
		start, err := time.Parse(time.RFC3339Nano, r.StartedAt)
		if err != nil {
			continue
		}
		at := func(then levels.Instant) string {
			return start.Add(then.Sub(r.Started)).Format(time.RFC3339Nano)
		}
		list = append(list, cli.Event{Name: "SequenceStarted", At: r.StartedAt, Fields: map[string]any{
			"sequence": r.Sequence.String(), "run": uint64(r.Run), "term": uint64(r.Term), "cause": r.Cause,
		}})
		list = append(list, levelEvents(r, at)...)
		list = append(list, cli.Event{Name: "SequenceFinished", At: r.EndedAt, Fields: map[string]any{
			"sequence": r.Sequence.String(), "run": uint64(r.Run), "outcome": r.Outcome, "reason": r.Reason,
		}})
	}

	return list
}

func levelEvents(r cli.Record, at func(levels.Instant) string) []cli.Event {
	var list []cli.Event
	for _, level := range r.Levels {
		participants := slices.Clone(level.Participants)
		slices.SortStableFunc(participants, func(x, y levels.Participant) int { return cmp.Compare(x.Ended, y.Ended) })
		for _, participant := range participants {
			if !participant.Broke() {
				continue
			}
			list = append(list, cli.Event{Name: "ComponentFailed", At: at(participant.Ended), Fields: map[string]any{
				"component": participant.Name, "sequence": r.Sequence.String(),
				"level": level.Level.String(), "reason": participant.Reason,
			}})
		}
		if level.Reached != 0 && len(level.Participants) > 0 { // there is no signal for an empty level
			list = append(list, cli.Event{Name: "LevelReached", At: at(level.Reached), Fields: map[string]any{
				"sequence": r.Sequence.String(), "level": level.Level.String(), "run": uint64(r.Run),
			}})
		}
	}

	return list
}

// EventTimeLayout is the format of times in the plain output.
const EventTimeLayout = "2006-01-02T15:04:05.000Z07:00"

// PrintEvents prints one line for each event.
func PrintEvents(a *cli.App, events []cli.Event) error {
	p := a.Paint()
	for _, happened := range events {
		if a.AsJSON {
			if err := a.PrintJSONLine(happened); err != nil {
				return err
			}

			continue
		}
		name := happened.Name
		switch name {
		case "ComponentFailed", cli.EventAgentLost:
			name = p.Bad(name)
		case "SequenceFinished", "MasterReady", "NodeQualified":
			name = p.Good(name)
		}
		at := cli.OrDash(cli.LocalTime(happened.At, EventTimeLayout))
		if err := a.Write(p.Dim(at) + " " + name + FieldText(happened.Fields) + "\n"); err != nil {
			return err
		}
	}

	return nil
}

// FieldText formats the fields as key=value pairs, sorted by key.
func FieldText(fields map[string]any) string {
	var words strings.Builder
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if value := fmt.Sprint(fields[key]); value != "" {
			fmt.Fprintf(&words, " %s=%s", cli.Printable(key), cli.Quoted(value))
		}
	}

	return words.String()
}
