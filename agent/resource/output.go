package resource

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

const (
	// drainTime bounds the wait for the end of the output. A daemon that the agent has started may keep it open.
	drainTime = 200 * time.Millisecond
	// maxReason bounds the reason of an agent in an error.
	maxReason = 240
	// maxLine bounds a line of output. Longer ones are dropped, because a cut could hide a secret from the redactor.
	maxLine = 64 << 10
	// missingToolPattern matches what dash and bash print when they cannot find a tool of Pacemaker.
	missingToolPattern = `\b(crm_[a-z]+|crmadmin|attrd_updater|cibadmin|stonith_admin): (?:not found|command not found|No such file)`
)

// Relay takes over output that a daemon keeps open after its agent has exited.
type Relay interface {
	// Adopt passes the pipe to a process that outlives this one. The caller closes its own descriptor.
	Adopt(pipe *os.File) error
}

// CopyOutput copies the output of a resource to log, without its secrets, until the end of the input.
func CopyOutput(log io.Writer, input io.Reader, r config.Resource) error {
	return newOutput(log, r).copyFrom(input)
}

// output logs the lines of an agent without secrets, and keeps those that explain a failure. It is safe for concurrent use,
// because processes of a call may write after its end.
type output struct {
	log      io.Writer // may be nil
	redactor *strings.Replacer
	missing  *regexp.Regexp

	mu         sync.Mutex
	partial    []byte
	isOverlong bool
	// last is the last line, marked the last one of ocf_exit_reason, and tool the last tool of Pacemaker that was not found.
	last, marked, tool string
}

func newOutput(log io.Writer, r config.Resource) *output {
	return &output{log: log, redactor: r.OutputRedactor(), missing: regexp.MustCompile(missingToolPattern)}
}

// follow reads the pipe in the background and closes it. Call finish when the agent has exited. If the pipe still has
// a writer then, it keeps a reader, so that no daemon gets SIGPIPE: the relay, or else this process.
func (o *output) follow(pipe *os.File, relay Relay) (finish func()) {
	copied := make(chan error, 1)
	go func() { copied <- o.copyFrom(pipe) }()

	return func() {
		_ = pipe.SetReadDeadline(time.Now().Add(drainTime))
		if !errors.Is(<-copied, os.ErrDeadlineExceeded) || relay != nil && relay.Adopt(pipe) == nil {
			_ = pipe.Close()

			return
		}
		_ = pipe.SetReadDeadline(time.Time{})
		go func() {
			_ = o.copyFrom(pipe)
			_ = pipe.Close()
		}()
	}
}

func (o *output) copyFrom(input io.Reader) error {
	_, err := io.Copy(o, input)
	_, _ = o.Write([]byte{'\n'})

	return err
}

// Write handles the complete lines. It never fails: a daemon must survive the loss of the log.
func (o *output) Write(text []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for part := range bytes.Lines(text) {
		if o.isOverlong = o.isOverlong || len(o.partial)+len(part) > maxLine; !o.isOverlong {
			o.partial = append(o.partial, part...)
		}
		if part[len(part)-1] != '\n' {
			break
		}
		if o.isOverlong {
			o.partial = []byte("[overlong line omitted]")
		}
		o.handleLine(string(o.partial))
		o.partial = o.partial[:0]
		o.isOverlong = false
	}

	return len(text), nil
}

func (o *output) handleLine(text string) {
	if text = strings.TrimSpace(printable(o.redactor.Replace(text))); text == "" {
		return
	}
	if o.log != nil {
		_, _ = io.WriteString(o.log, text+"\n")
	}
	if match := o.missing.FindStringSubmatch(text); match != nil {
		o.tool = match[1]
	}
	if own, found := strings.CutPrefix(text, "ocf-exit-reason:"); found {
		o.marked = own
	} else {
		o.last = text
	}
}

// printable returns text that systemd accepts as a status. It reads bytes that are not UTF-8 as ISO 8859-1.
func printable(text string) string {
	var out strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 {
			r = rune(text[0])
		}
		if unicode.IsControl(r) || unicode.Is(unicode.Noncharacter_Code_Point, r) {
			r = ' '
		}
		out.WriteRune(r)
		text = text[size:]
	}

	return out.String()
}

// reason returns why the agent has failed, shortened.
func (o *output) reason() string {
	o.mu.Lock()
	defer o.mu.Unlock()

	return plaintext.Excerpt(cmp.Or(o.marked, o.last), maxReason)
}

func (o *output) missingTool() string {
	o.mu.Lock()
	defer o.mu.Unlock()

	return o.tool
}
