package agent

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"unicode"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// The priorities of syslog that journald knows.
const (
	priorityError   = 3
	priorityWarning = 4
	priorityInfo    = 6
	priorityDebug   = 7
)

// JournalHandler converts slog records to journal entries. Each attribute becomes a field CSSC_NAME and a part of the
// message "text: name=value …". It is safe for concurrent use if send is.
type JournalHandler struct {
	level slog.Leveler
	send  func(priority int, message string, fields map[string]string) error
	attrs []slog.Attr
	group string
}

// NewJournalHandler returns a handler that calls send for entries of at least the given level.
func NewJournalHandler(level slog.Leveler, send func(priority int, message string, fields map[string]string) error) *JournalHandler {
	return &JournalHandler{level: level, send: send}
}

// Enabled reports whether entries of this level are sent.
func (h *JournalHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.level.Level()
}

// WithAttrs returns a handler that adds attrs to each entry.
func (h *JournalHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *h
	next.attrs = slices.Clone(h.attrs)
	for _, attr := range attrs { // later groups do not apply to them
		next.attrs = append(next.attrs, slog.Attr{Key: h.group + attr.Key, Value: attr.Value})
	}

	return &next
}

// WithGroup returns a handler that puts name before the names of attributes.
func (h *JournalHandler) WithGroup(name string) slog.Handler {
	next := *h
	next.group = h.group + name + "_"

	return &next
}

// Handle sends one entry.
func (h *JournalHandler) Handle(_ context.Context, record slog.Record) error {
	fields := map[string]string{"SYSLOG_IDENTIFIER": "cssc-agent"}
	var text strings.Builder
	text.WriteString(record.Message)
	separator := ": "
	add := func(attr slog.Attr, group string) {
		value := attr.Value.Resolve().String()
		if attr.Key == journal.IDKey {
			fields["MESSAGE_ID"] = value

			return
		}
		fields["CSSC_"+fieldName(group+attr.Key)] = value // even if empty, because the catalog refers to it
		if value != "" {
			text.WriteString(separator + group + attr.Key + "=" + quoteWhenNeeded(value))
			separator = " "
		}
	}
	for _, attr := range h.attrs {
		add(attr, "")
	}
	record.Attrs(func(attr slog.Attr) bool {
		add(attr, h.group)

		return true
	})

	return h.send(priority(record.Level), text.String(), fields)
}

// LogEnded logs why the process ends unexpectedly.
func LogEnded(_ context.Context, handler slog.Handler, cause error) {
	journal.Writer{Handler: handler}.Log(journal.AgentEnded, "cause", cause.Error())
}

// LogLost logs the number of messages that a handler could not send.
func LogLost(_ context.Context, handler slog.Handler, count int64) {
	journal.Writer{Handler: handler}.Log(journal.JournalLost, "count", count)
}

func quoteWhenNeeded(value string) string {
	if strings.ContainsAny(value, " \t\n\"=") {
		return `"` + strings.NewReplacer(`"`, `'`, "\n", "; ").Replace(value) + `"`
	}

	return value
}

// fieldName converts a name to one that journald accepts: capital letters, digits and underscores.
func fieldName(key string) string {
	isInvalid := func(c rune) bool { return c > unicode.MaxASCII || !unicode.IsLetter(c) && !unicode.IsDigit(c) }

	return strings.ToUpper(plaintext.Replace(key, isInvalid, '_'))
}

func priority(level slog.Level) int {
	switch {
	case level >= slog.LevelError:
		return priorityError
	case level >= slog.LevelWarn:
		return priorityWarning
	case level >= slog.LevelInfo:
		return priorityInfo
	default:
		return priorityDebug
	}
}
