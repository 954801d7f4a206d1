package config

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Verify compares the time limits of the configuration with each other and with those of the
// operating system. These relations must hold:
//
//	each participant < all levels of a shutdown < shutdown.timeout < inhibitDelay
//	shutdown.emergency < stopTimeout < inhibitDelay
//
// inhibitDelay is InhibitDelayMaxSec= of logind, and stopTimeout is TimeoutStopSec= of
// cssc-leave.service. Verify returns a problem for each relation that does not hold. A limit of 0
// is unknown and not compared.
func Verify(c Config, inhibitDelay, stopTimeout time.Duration) []Problem {
	var problems []Problem
	add := func(key, format string, args ...any) {
		problems = append(problems, Problem{Key: key, Text: fmt.Sprintf(format, args...)})
	}
	shutdownLimit := c.Shutdown.Timeout
	checkTimeout := func(key string, timeout time.Duration) {
		if timeout > shutdownLimit {
			add(key, "%s is longer than shutdown.timeout = %s; lower it", durationText(timeout), durationText(shutdownLimit))
		}
	}
	var worst time.Duration
	for _, sequence := range endingSequences() {
		checkTimeout("sequence."+sequence.String()+".timeout", c.Levels.Sequences[sequence].Timeout)
		worst += c.Levels.WorstCaseDuration(sequence)
	}
	for _, name := range sortedKeys(c.Levels.Components) {
		checkTimeout("component "+name+" timeout", c.Levels.Components[name].Timeout)
	}
	if len(problems) == 0 && worst > shutdownLimit {
		add("shutdown.timeout", "%s is shorter than the %s that a shutdown takes if every level reaches its time limit; "+
			"raise it, or lower the timeouts or the number of levels of shut, demote and disqualify",
			durationText(shutdownLimit), durationText(worst))
	}
	need := shutdownLimit + c.Shutdown.Margin
	if inhibitDelay > 0 && need > inhibitDelay {
		add("InhibitDelayMaxSec", "logind waits %s, a shutdown may take %s (shutdown.timeout %s + shutdown.margin %s); "+
			"set InhibitDelayMaxSec=%d in /etc/systemd/logind.conf.d/zz-cssc.conf and run \"systemctl kill -s HUP systemd-logind\", "+
			"or lower shutdown.timeout", durationText(inhibitDelay), durationText(need), durationText(shutdownLimit),
			durationText(c.Shutdown.Margin), int((need+time.Second-1)/time.Second))
	}
	if stopTimeout > 0 && stopTimeout <= c.Shutdown.Emergency {
		add("TimeoutStopSec", "cssc-leave.service is given %s, shutdown.emergency is %s; "+
			"raise the first with \"systemctl edit cssc-leave.service\" or lower the second",
			durationText(stopTimeout), durationText(c.Shutdown.Emergency))
	}
	if inhibitDelay > 0 && stopTimeout > inhibitDelay {
		add("TimeoutStopSec", "cssc-leave.service is given %s, which is longer than the %s that logind waits; "+
			"lower it or raise InhibitDelayMaxSec", durationText(stopTimeout), durationText(inhibitDelay))
	}

	return problems
}

// VerifyComponents returns a problem for each component that can never register. The entry of a unit
// needs no such name, unless it requires a registration.
func VerifyComponents(c Config) []Problem {
	var problems []Problem
	for _, name := range sortedKeys(c.Levels.Components) {
		text := levels.ComponentNameProblem(name)
		if text != "" && (len(c.Levels.Components[name].Required) > 0 || !validUnit(name)) {
			problems = append(problems, Problem{Key: "component.name", Text: "this component can never register: " + text})
		}
	}
	for _, own := range c.Groups {
		problems = append(problems, VerifyComponents(own)...)
	}

	return problems
}
