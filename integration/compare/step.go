package compare

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// step is a line of a scenario that begins with a delay.
type step struct {
	delay time.Duration
	verb  string
	// mayBeRefused is set by a question mark after the verb.
	mayBeRefused bool
	nodes        []string
	// rest is what follows the nodes.
	rest string
}

func (st step) String() string {
	return strings.Join(strings.Fields(st.verb+" "+strings.Join(st.nodes, ",")+" "+st.rest), " ")
}

// isOperation reports whether the step is a command of the manager that the rest of the scenario relies on.
func (st step) isOperation() bool {
	return slices.Contains([]string{"switchover", "lock", "unlock", "pause", "resume", "confirm", "service", "manager"}, st.verb)
}

// syntax returns a pattern for what follows a verb and its nodes.
func syntax(verb string) (pattern string, hasNodes, exists bool) {
	const networkName, unit = `(clients|cluster)?`, `\S+`
	if pattern, exists = map[string]string{"end": "", "heal": "", "stop-gateway": "", "downloads": `\d+`, "drop-pings": `\d+%`}[verb]; exists {
		return pattern, false, true
	}
	pattern, exists = map[string]string{
		"power-cut": "", "boot": "", "freeze": "", "thaw": "", "stall": `\d+m?s`, "split": "", "close-port": "",
		"pull": networkName, "plug": networkName, "drop": networkName + ` ?(in|out)? ?(\d+%)?`,
		"hang": unit, "disk": "slow|full|frozen", "run": ".+", "try": ".+", "cssc": ".+", "assert": ".+",
		"switchover": "", "lock": "", "unlock": "", "pause": "", "resume": "", "follow": "", "confirm": `[nw0-9,]+`,
		"service": "(stop|start|restart) " + unit, "manager": "stop|start|restart|kill", "status": "passes|fails",
	}[verb]

	return pattern, true, exists
}

func parseStep(delay time.Duration, text string) (step, error) {
	st := step{delay: delay}
	st.verb, st.rest = cutWord(text)
	if st.verb, st.mayBeRefused = strings.CutSuffix(st.verb, "?"); st.mayBeRefused && !st.isOperation() {
		return st, fmt.Errorf("no manager can refuse the step %q", st.verb)
	}
	pattern, hasNodes, exists := syntax(st.verb)
	if !exists {
		return st, fmt.Errorf("there is no step %q", st.verb)
	}
	if hasNodes {
		var nodes string
		nodes, st.rest = cutWord(st.rest)
		st.nodes = strings.Split(nodes, ",")
		if err := oneOf(st.nodes, "n1", "n2", "n3", "w", "all", "holder", "standby"); err != nil {
			return st, err
		}
	}
	switch {
	case regexp.MustCompile("^(" + pattern + ")$").MatchString(st.rest):
		return st, nil
	case pattern == "":
		return st, errors.New("the step has too many words")
	}

	return st, fmt.Errorf("%q does not match %s", st.rest, pattern)
}
