package advice

// The reason of a unit that stays stopped begins with one of these texts.
const (
	StoppedOnRequest = "stopped on request"
	EndUnseen        = "ended for an unknown cause while the agent was not watching"
)

// DoubtIf returns what must follow the statement that a unit was stopped.
func DoubtIf(isEndUnseen bool) string {
	if isEndUnseen {
		return " (or it has crashed: the cause is unknown, because the agent was not watching)"
	}

	return ""
}
