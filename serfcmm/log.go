package serfcmm

import (
	"log"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// linesPerPeriod limits Serf's warnings in the log, because any host can cause them. Others are only
	// counted.
	linesPerPeriod = 10
	logPeriod      = 10 * time.Second
	maxLineLength  = 512
)

// serfLog receives the log lines of Serf and memberlist. Some of them are the only report of a problem.
type serfLog struct {
	to *slog.Logger
	// undecryptable is called with the sender of a packet or stream that no key decrypts.
	undecryptable func(from string)
	// suspicion is called when this node suspects another one, or refutes that it is lost itself.
	suspicion func()

	mutex   sync.Mutex
	begin   time.Time
	lines   int
	skipped int
}

// logger returns the logger for Serf and memberlist.
func (l *serfLog) logger() *log.Logger { return log.New(l, "", 0) }

// Write handles one line.
func (l *serfLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level, text := serfLevel(text)
	if from, found := undecryptableSender(text); found {
		l.undecryptable(from)
		level = slog.LevelDebug
	}
	if strings.Contains(text, "memberlist: Suspect ") || strings.Contains(text, "memberlist: Refuting ") {
		l.suspicion()
	}
	if level == slog.LevelDebug {
		l.to.Debug("serf", "says", text)

		return len(line), nil
	}
	pass, skipped := l.admit(time.Now())
	if skipped > 0 {
		l.to.Warn("serf log lines were dropped", "count", skipped)
	}
	if pass {
		l.to.Warn("serf", "says", text[:min(len(text), maxLineLength)])
	}

	return len(line), nil
}

func (l *serfLog) admit(now time.Time) (pass bool, skipped int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if now.Sub(l.begin) > logPeriod {
		skipped = l.skipped
		l.begin = now
		l.lines = 0
		l.skipped = 0
	}
	if l.lines == linesPerPeriod {
		l.skipped++

		return false, skipped
	}
	l.lines++

	return true, skipped
}

// serfLevel removes the level in brackets from a line. Lines about normal operation count as debug
// messages, whatever their own level.
func serfLevel(text string) (slog.Level, string) {
	level, rest, found := strings.Cut(strings.TrimPrefix(text, "["), "] ")
	if !found || !strings.HasPrefix(text, "[") {
		return slog.LevelWarn, text
	}
	routine := []string{
		"Refuting", "Shutdown without a Leave", "ignoring alive message", "Got ping for unexpected node", "Was able to connect",
	}
	isRoutine := slices.ContainsFunc(routine, func(part string) bool { return strings.Contains(rest, part) })
	if !isRoutine && (level == "WARN" || strings.HasPrefix(level, "ERR")) {
		return slog.LevelWarn, rest
	}

	return slog.LevelDebug, rest
}

// undecryptableSender returns the sender from memberlist's message about a packet or stream that no key
// decrypts or that is not encrypted.
func undecryptableSender(text string) (from string, found bool) {
	messages := []string{
		"Decrypt packet failed", "o installed keys could decrypt",
		"remote state is not encrypted", "remote state is encrypted and encryption is not configured",
	}
	if !slices.ContainsFunc(messages, func(message string) bool { return strings.Contains(text, message) }) {
		return "", false
	}
	_, from, _ = strings.Cut(text, "from=")
	from, _, _ = strings.Cut(from, " ")

	return from, true
}
