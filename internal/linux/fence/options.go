package fence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

// options returns what the agent must read in order to do what the entry and its secrets say. m is empty for an agent that
// gives no metadata.
func (m metadata) options(device config.Fence, secrets map[string]string) map[string]string {
	options := map[string]string{}
	maps.Copy(options, secrets)
	for name := range device.Options {
		options[name] = m.optionText(device, name)
	}
	isGiven := func(name string) bool { return m.given(options, name) != "" }
	// These two also select TLS, whatever their value. If they are omitted, the agent must not send its password in the clear.
	_, hasTLS := m.parameter("ssl")
	isOmitted := isFalse(m.given(options, "ssl_insecure")) || isFalse(m.given(options, "ssl_secure"))
	if isOmitted && !isGiven("ssl") && (hasTLS || len(m.Parameters) == 0) {
		options["ssl"] = "1"
	}
	maps.DeleteFunc(options, func(name, value string) bool {
		// Most agents test only whether a flag is present. With quiet, they would log only to syslog, which is closed.
		return m.isOffByDefault(name) && isFalse(value) || m.isStandard() && name == "quiet"
	})
	ownLimits := []string{"disable_timeout", "login_timeout", "power_timeout", "shell_timeout"}
	needsLimits := takesZeroAsTimeout(device.Agent) || m.retries(options)
	if m.isStandard() && !needsLimits && !slices.ContainsFunc(ownLimits, isGiven) {
		options["disable_timeout"] = "1"
	}

	return options
}

// retries reports whether the agent repeats a power-on. Without its own limit, it would wait for the first one for ever.
func (m metadata) retries(options map[string]string) bool {
	attempts, _ := strconv.Atoi(strings.TrimSpace(m.effective(options, "retry_on")))

	return attempts > 1
}

// optionText returns an option as written, except that an agent that computes with it gets 2 for 2.0.
func (m metadata) optionText(device config.Fence, name string) string {
	if p, _ := m.parameter(name); p.isNumber() && device.Decimals[name] != "" {
		return device.Decimals[name]
	}

	return device.Options[name]
}

// isOffByDefault reports whether an option is a flag that is false if it is omitted.
func (m metadata) isOffByDefault(name string) bool {
	if p, isKnown := m.parameter(name); isKnown {
		return p.Content.Type == "boolean" && !isTrue(p.Content.Default)
	}

	return slices.Contains([]string{"missing_as_off", "network_fencing", "ssl_insecure"}, canonical(name)) // too harmful to depend on metadata
}

// given returns the value of an option under any of its names, or "".
func (m metadata) given(options map[string]string, name string) string {
	for other, value := range options {
		if m.currentName(other) == name {
			return value
		}
	}

	return ""
}

// effective returns the value of an option, or else its default.
func (m metadata) effective(options map[string]string, name string) string {
	p, _ := m.parameter(name)

	return cmp.Or(m.given(options, name), p.Content.Default)
}

// idleTime returns the time for which the agent sleeps in each power-off, and in no other action that cssc could check.
func (m metadata) idleTime(options map[string]string) time.Duration {
	const maxSeconds = 1e6 // keeps the sum from overflowing
	var sum time.Duration
	for _, name := range []string{"delay", "power_wait"} {
		if seconds, _ := strconv.ParseFloat(strings.TrimSpace(m.effective(options, name)), 64); seconds > 0 {
			sum += time.Duration(min(seconds, maxSeconds) * float64(time.Second))
		}
	}

	return sum
}

// checkTime returns an error if no power-off could end within the timeout.
func (m metadata) checkTime(options map[string]string, timeout time.Duration) error {
	if idle := m.idleTime(options); idle >= timeout {
		return fmt.Errorf("delay and power_wait take %s, so timeout = %q would end every power-off; lower them, or raise timeout", idle, timeout)
	}

	return nil
}

func isTrue(value string) bool {
	return slices.Contains([]string{"1", "yes", "on", "true"}, strings.ToLower(value))
}

func isFalse(value string) bool {
	return slices.Contains([]string{"0", "no", "off", "false"}, strings.ToLower(value))
}
