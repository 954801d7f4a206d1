package advice

import "strings"

// The reason of a unit that stays stopped begins with one of these texts.
const (
	StoppedOnRequest = "stopped on request"
	EndUnseen        = "ended for an unknown cause while the agent was not watching"
)

// DoubtAbout returns what must follow the statement that a unit with this reason was stopped.
func DoubtAbout(reason string) string {
	if strings.Contains(reason, EndUnseen) {
		return " (or it has crashed: the cause is unknown, because the agent was not watching)"
	}

	return ""
}
