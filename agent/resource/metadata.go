package resource

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/textfile"
)

const (
	// metadataLimit bounds the time in which an agent describes itself.
	metadataLimit = 10 * time.Second
	// defaultLimit is the time limit of an action for which the agent names none, as in Pacemaker.
	defaultLimit = 20 * time.Second
	// defaultInterval is the time between two monitors if the agent names none.
	defaultInterval = 10 * time.Second
)

// Metadata is an agent's description of itself.
type Metadata struct {
	Parameters []Parameter `xml:"parameters>parameter"`
	Actions    []Action    `xml:"actions>action"`
}

// Parameter is one parameter of an agent.
type Parameter struct {
	Name     string `xml:"name,attr"`
	Required string `xml:"required,attr"`
	// Description may name allowed values in quotes that Type does not include.
	Description string `xml:"longdesc"`
	Content     struct {
		Type    string `xml:"type,attr"`
		Default string `xml:"default,attr"`
	} `xml:"content"`
}

// Action is one action of an agent with the recommended times.
type Action struct {
	Name     string `xml:"name,attr"`
	Timeout  string `xml:"timeout,attr"`
	Interval string `xml:"interval,attr"`
	Depth    string `xml:"depth,attr"`
	Role     string `xml:"role,attr"`
}

// ReadMetadata asks the agent for its description.
func (a Agent) ReadMetadata(ctx context.Context) (Metadata, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	out := limitedBuffer{full: cancel}
	runner := Runner{agent: a, stdout: &out}
	if result := runner.Run(ctx, Call{Action: "meta-data", Limit: metadataLimit}); result.Err != nil {
		return Metadata{}, result.Err
	}
	m, err := parseMetadata(out.text)
	if err != nil {
		return m, fmt.Errorf("%s meta-data: %w; reinstall its package, or report this to the agent's authors", a.Name, err)
	}

	return m, nil
}

func parseMetadata(text []byte) (Metadata, error) {
	var m Metadata
	decoder := xml.NewDecoder(strings.NewReader(descriptionText(text)))
	decoder.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	decoder.Strict = false // some agents forget to escape an ampersand
	if err := decoder.Decode(&m); err != nil {
		return m, fmt.Errorf("its description is not valid XML: %w", err)
	}
	for _, name := range []string{"start", "stop", "monitor"} {
		if _, ok := m.action(name, 0); !ok {
			return m, fmt.Errorf("its description has no action %q, so it cannot be a resource", name)
		}
	}

	return m, nil
}

// descriptionText decodes a description whatever encoding it declares: as Unicode if it is that, else as ISO 8859-1.
// Names and times are ASCII, so a wrong guess affects only prose.
func descriptionText(data []byte) string {
	if text := textfile.Decode(data); utf8.ValidString(text) {
		return text
	}

	return string(lists.Map(data, func(b byte) rune { return rune(b) }))
}

// action returns the action with the depth, or else the first one with the name. Actions for a promoted instance come
// last.
func (m Metadata) action(name string, depth int) (Action, bool) {
	var found, promoted []Action
	for _, a := range m.Actions {
		switch {
		case a.Name != name:
		case a.Role == "Master" || a.Role == "Promoted":
			promoted = append(promoted, a)
		case depth > 0 && a.Depth == strconv.Itoa(depth):
			return a, true
		default:
			found = append(found, a)
		}
	}
	if found = append(found, promoted...); len(found) == 0 {
		return Action{}, false
	}

	return found[0], true
}

// Limits are the times of the actions of one resource.
type Limits struct{ Start, Stop, Monitor, Interval time.Duration }

// Limits returns the times that the agent recommends, replaced by those of the configuration.
func (m Metadata) Limits(r config.Resource) Limits {
	pick := func(own time.Duration, text string, otherwise time.Duration) time.Duration {
		return cmp.Or(own, max(parseTime(text), 0), otherwise)
	}
	start, _ := m.action("start", 0)
	stop, _ := m.action("stop", 0)
	monitor, _ := m.action("monitor", r.MonitorDepth)

	return Limits{
		Start: pick(r.StartTimeout, start.Timeout, defaultLimit), Stop: pick(r.StopTimeout, stop.Timeout, defaultLimit),
		Monitor: pick(r.MonitorTimeout, monitor.Timeout, defaultLimit), Interval: pick(r.MonitorInterval, monitor.Interval, defaultInterval),
	}
}

// parseTime reads a time such as "20s", "2min" or "20", which counts seconds. It returns 0 if the text is not a time.
func parseTime(text string) time.Duration {
	text = strings.TrimSpace(text)
	digits := len(text) - len(strings.TrimLeft(text, "0123456789"))
	number, err := strconv.Atoi(text[:digits])
	if err != nil || number > int(24*time.Hour/time.Millisecond) {
		return 0
	}
	units := map[string]time.Duration{
		"": time.Second, "s": time.Second, "sec": time.Second, "ms": time.Millisecond, "msec": time.Millisecond,
		"m": time.Minute, "min": time.Minute, "h": time.Hour, "hr": time.Hour,
	}

	return time.Duration(number) * units[strings.ToLower(strings.TrimSpace(text[digits:]))]
}

// maxOutput bounds the description of an agent. The longest one of Debian has 13 kB.
const maxOutput = 1 << 20

// limitedBuffer stores at most maxOutput bytes.
type limitedBuffer struct {
	text []byte
	// full ends the call of an agent that writes more.
	full context.CancelCauseFunc
}

// Write refuses what exceeds the limit.
func (b *limitedBuffer) Write(text []byte) (int, error) {
	if len(b.text)+len(text) > maxOutput {
		err := fmt.Errorf("its output has more than %d bytes", maxOutput)
		b.full(err)

		return 0, err
	}

	b.text = append(b.text, text...)

	return len(text), nil
}
