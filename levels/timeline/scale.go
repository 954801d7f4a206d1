package timeline

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// spanText formats a duration with at most three significant digits, such as 480µs, 3.2ms, 12.3s, 3m05s or
// 2h10m.
func spanText(d time.Duration) string {
	switch {
	case d <= 0:
		return "0s"
	case d < time.Millisecond:
		return fmt.Sprintf("%dµs", max(1, d.Microseconds()))
	case d < time.Second:
		return digits(d, time.Millisecond, "ms")
	case d < time.Minute:
		return digits(d, time.Second, "s")
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
	default:
		return fmt.Sprintf("%dd%02dh", int(d.Hours())/24, int(d.Hours())%24)
	}
}

// digits formats d in the given unit with three significant digits and without trailing zeros.
func digits(d, unit time.Duration, name string) string {
	decimals := 0
	switch {
	case d < 10*unit:
		decimals = 2
	case d < 100*unit:
		decimals = 1
	}
	text := strconv.FormatFloat(float64(d)/float64(unit), 'f', decimals, 64)
	if decimals > 0 {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}

	return text + name
}

// tick is a mark of the time axis.
type tick struct {
	at   time.Duration
	text string
}

// ticks returns marks at round times: one at 0 and at most count others.
func ticks(total time.Duration, count int) []tick {
	step := tickStep(total, count)
	var marks []tick
	for at, left := time.Duration(0), total/step; left >= 0; at, left = at+step, left-1 {
		marks = append(marks, tick{at, spanText(at)})
	}

	return marks
}

// tickStep returns the smallest round step that gives at most count marks.
func tickStep(total time.Duration, count int) time.Duration {
	var steps []time.Duration
	for decade := time.Microsecond; decade < 10*time.Second; decade *= 10 {
		steps = append(steps, decade, 2*decade, 5*decade)
	}
	steps = append(steps, 10*time.Second, 15*time.Second, 30*time.Second, time.Minute, 2*time.Minute, 5*time.Minute, 10*time.Minute,
		15*time.Minute, 30*time.Minute, time.Hour, 2*time.Hour, 6*time.Hour, 12*time.Hour)
	if step, fits := lists.Find(steps, func(step time.Duration) bool { return total/step <= time.Duration(count) }); fits {
		return step
	}
	step := 24 * time.Hour
	for total/step > time.Duration(count) {
		step *= 2
	}

	return step
}
