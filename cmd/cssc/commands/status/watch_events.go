package status

import (
	"fmt"
	"os"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
)

// eventLine formats an event for a terminal: time of day and description.
func eventLine(a *cli.App, happened cli.Event) string {
	p := a.Paint()
	words := cli.Printable(eventText(happened))
	switch happened.Name {
	case "ComponentFailed", "NodeFailed", cli.EventAgentLost:
		words = p.Bad(words)
	case "SequenceFinished":
		if happened.Fields["outcome"] == "completed" {
			words = p.Good(words)
		} else {
			words = p.Warn(words)
		}
	case "MasterReady", "NodeQualified", "NodeJoined", cli.EventAgentFound:
		words = p.Good(words)
	case "NodeDisqualified", "NodeLeft", "Missed":
		words = p.Warn(words)
	}

	return p.Dim(cli.LocalTime(happened.At, "15:04:05.000")) + "  " + words
}

// eventText describes an event. Unknown events are shown with their name and fields.
func eventText(happened cli.Event) string {
	phrase, known := eventPhrases()[happened.Name]
	if happened.Name == "ComponentFailed" && happened.Fields["after_start"] == true {
		phrase = "${component} of ${target} failed after its start${: reason}"
		if happened.Fields["kind"] == "callback" {
			phrase = "${component} reported a failure${: reason}"
		}
	}
	if !known {
		return happened.Name + render.FieldText(happened.Fields)
	}

	return os.Expand(phrase, func(name string) string {
		field := strings.Trim(name, ": ")
		value, found := happened.Fields[field]
		if !found || value == "" {
			return ""
		}

		return strings.Replace(name, field, fmt.Sprint(value), 1)
	})
}

// eventPhrases returns the descriptions of the events. ${name} is a field. Other text within the
// braces appears only if the field is set.
func eventPhrases() map[string]string {
	return map[string]string{
		"SequenceStarted":   "${sequence} begins, run ${run}${: cause}",
		"LevelReached":      "${node: }${sequence} level ${level} reached",
		"SequenceFinished":  "${sequence} ${outcome}, run ${run}${: reason}",
		"ComponentFailed":   "${component} failed at ${sequence} level ${level}${: reason}",
		"MasterReady":       "${node} is master and ready, term ${term}",
		"RoleChanged":       "${node} is now ${role}, was ${old_role}, term ${term}",
		"CheckpointChanged": "the checkpoint of ${component} has changed",
		"NodeJoined":        "${node} has joined",
		"NodeLeft":          "${node} has left",
		"NodeFailed":        "${node} is lost",
		"NodeDisqualified":  "${node} cannot hold a role",
		"NodeQualified":     "${node} can hold a role",
		"OperationNew":      "${by} requested ${operation} of ${node}${: reason}",
		"OperationRemoved":  "${operation} of ${node} is ${result}${: error}",
		cli.EventAgentLost:  "the agent of this node is not answering",
		cli.EventAgentFound: "the agent of this node is answering again",
		"Missed":            "some events were missed",
	}
}
