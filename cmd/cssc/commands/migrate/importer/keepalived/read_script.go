package keepalived

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/shell"
)

var (
	userPattern = regexp.MustCompile(`^\w[\w.@-]{0,63}$`)
	// statePattern lacks backup, which is a user on Debian.
	statePattern = regexp.MustCompile(`^(?i:master|fault|stop)$`)
	// shellPattern matches an argument that was meant for a shell.
	shellPattern = regexp.MustCompile(`^(\|\|?|&&|;|\d?>.*|&>.*|<.*)$`)
)

func newProbe(kind string, block *statement) *probe {
	return &probe{kind: kind, name: block.word(1), Place: block.Place, interval: time.Second, rise: 1, fall: 1}
}

func (r *reader) script(block *statement) {
	p := newProbe(scriptProbe, block)
	r.each(inScript, block, func(s *statement) bool {
		switch s.keyword() {
		case "script":
			var rest []string
			if p.command, rest = r.command(s); len(rest) > 0 {
				r.Faultf(s.Place, "keepalived drops the arguments of a script that is not in quotes, and so does the translation")
			}
		case "interval":
			r.seconds(s, &p.interval)
		case "timeout":
			r.seconds(s, &p.timeout)
		case "rise":
			r.number(s, 1, 1, math.MaxInt32, &p.rise)
		case "fall":
			r.number(s, 1, 1, math.MaxInt32, &p.fall)
		case "weight":
			r.weight(s, 1, &p.weighting)
		case "user":
			p.user = r.user(s, s.words[1:])
		default:
			return false
		}

		return true
	})
	if p.command == nil || r.hasUser(p.script) {
		r.addProbe(p)
	}
}

// hasUser reports whether keepalived finds a user to run a script, and otherwise notes that.
func (r *reader) hasUser(s script) bool {
	if !r.isSecured || r.defaultUser != "root" || cmp.Or(s.user, r.scriptUser) != "" {
		return true
	}
	r.Faultf(s.Place, "%s never runs: enable_script_security needs the user keepalived_script, which does not exist; "+
		"it is left out, so set script_user and import again", s.command[0])

	return false
}

func (r *reader) addProbe(p *probe) {
	p.interval = cmp.Or(p.interval, time.Second)
	p.timeout = cmp.Or(p.timeout, p.interval)
	switch key := [2]string{p.kind, p.name}; {
	case p.command == nil:
		r.Faultf(p.Place, "%s names nothing to check, so keepalived ignores it", p)
	case r.probes[key] != nil:
		r.Faultf(p.Place, "%s is defined twice; the first one counts", p)
	default:
		r.probes[key] = p
	}
}

// command returns the script of a statement, and the words after it.
func (r *reader) command(s *statement) (command, rest []string) {
	words, isValid := splitQuoted(s.text, false)
	if isValid && len(words) > 1 {
		command, isValid = splitQuoted(words[1], true)
	}
	if !isValid || len(command) == 0 {
		r.Faultf(s.Place, "%s has no command or an open quote, so keepalived ignores it", s.keyword())

		return nil, nil
	}
	if strings.HasPrefix(command[0], "</") { // the one form that keepalived passes to a shell, as in </dev/tcp/127.0.0.1/80
		return []string{"/bin/sh", "-c", strings.TrimSpace(command[0] + " " + shell.Quote(command[1:]...))}, words[2:]
	}
	if slices.ContainsFunc(command, shellPattern.MatchString) {
		r.Faultf(s.Place, "keepalived 2 starts no shell, so pipes and redirections are plain arguments, also in the translation")
	}

	return command, words[2:]
}

// user reads "USER [GROUP]".
func (r *reader) user(s *statement, words []string) string {
	if len(words) == 0 {
		return ""
	}
	if len(words) > 1 && !slices.Contains([]string{words[0], "", "nogroup"}, strings.TrimPrefix(words[1], ":")) {
		r.Differsf(s.Place, "scripts run with the groups of the user %.40s, not with the group named here", words[0])
	}

	return words[0]
}

func (r *reader) notify(u *unit, s *statement) {
	command, rest := r.command(s)
	_, isRepeated := u.notifies[s.keyword()]
	switch {
	case command == nil:
	case isRepeated:
		r.Faultf(s.Place, "%s is given twice; the first one counts", s.keyword())
	case len(rest) > 0 && (!userPattern.MatchString(rest[0]) || statePattern.MatchString(rest[0])):
		r.Faultf(s.Place,
			"%s never runs: keepalived takes the word after the script for a user; put one script and its arguments in quotes", s.keyword())
	default:
		if found := (script{Place: s.Place, command: command, user: r.user(s, rest)}); r.hasUser(found) {
			u.notifies[s.keyword()] = found
		}
	}
}

// processMatch is what a vrrp_track_process looks for.
type processMatch struct {
	words []string
	// mode is the value of param_match, or "" without it.
	mode        string
	isFull      bool
	least, most int
}

func (r *reader) process(block *statement) {
	p := newProbe(processProbe, block)
	match := processMatch{least: 1, most: math.MaxInt32}
	var fork, terminate time.Duration
	r.each(inProcess, block, func(s *statement) bool {
		switch s.keyword() {
		case "process":
			match.words = s.words[1:]
		case "param_match":
			match.mode = cmp.Or(s.word(1), "exact")
		case "full_command":
			match.isFull = true
		case "quorum":
			r.number(s, 1, 1, math.MaxInt32, &match.least)
		case "quorum_max":
			r.number(s, 1, 0, math.MaxInt32, &match.most)
		case "weight":
			r.weight(s, 1, &p.weighting)
		case "delay":
			r.seconds(s, &terminate)
			fork = terminate
		case "terminate_delay":
			r.seconds(s, &terminate)
		case "fork_delay":
			r.seconds(s, &fork)
		default:
			return false
		}

		return true
	})
	p.command = match.command()
	p.user = "root"
	p.rise = 1 + int(math.Ceil(fork.Seconds()))
	p.fall = 1 + int(math.Ceil(terminate.Seconds()))
	r.addProbe(p)
}

func (m processMatch) command() []string {
	const maxName = 15 // of a process in the kernel
	if len(m.words) == 0 {
		return nil
	}
	pattern := regexp.QuoteMeta(strings.Join(m.words, " "))
	search := []string{"-f", "^" + pattern + "( |$)"}
	switch hasParameters := len(m.words) > 1; {
	case m.mode == "exact", m.mode == "" && hasParameters:
		search[1] = "^" + pattern + "$"
	case m.mode == "partial" && hasParameters:
		search[1] = "^" + pattern
	case m.mode == "" && !m.isFull && len(m.words[0]) <= maxName:
		search = []string{"-x", "--", pattern}
	}
	if m.least == 1 && m.most == math.MaxInt32 {
		return append([]string{"pgrep"}, search...)
	}

	return []string{"/bin/sh", "-c", fmt.Sprintf(`n=$(pgrep -c %s); [ "$n" -ge %d ] && [ "$n" -le %d ]`,
		shell.Quote(search...), min(m.least, m.most), m.most)}
}
