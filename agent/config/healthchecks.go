package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxChecks and maxCheckName bound the list of checks in the status and in the boot log.
	maxChecks    = 64
	maxCheckName = 64
	// maxCheckText bounds a URL, an expected text, and a command with its arguments.
	maxCheckText = 4 << 10
	// maxCheckCount bounds fall and rise.
	maxCheckCount = 100

	minCheckInterval = 100 * time.Millisecond
	minCheckTimeout  = 10 * time.Millisecond

	// portInterval is that of the check of a port, and portShare what each eligible node adds to it in a larger cluster. All nodes may ask
	// the same machine, whose answers count for the ARP inspection of its switch port.
	portInterval = 600 * time.Millisecond
	portShare    = 200 * time.Millisecond

	checkShell = shell.Program
)

// The kinds of checks, which are also their keys in the file.
const (
	CheckHTTP    = "http"
	CheckTCP     = "tcp"
	CheckPing    = "ping"
	CheckLink    = "link"
	CheckCommand = "command"
)

// CheckPort is the kind of the implicit check that asks other machines on the interface of an [[address]] for an answer.
const CheckPort = "port"

// HealthCheck is one [[check]] entry, or an implicit check of the interface of an [[address]].
type HealthCheck struct {
	Name string
	// Kind is one of CheckHTTP, CheckTCP, CheckPing, CheckLink, CheckPort, CheckCommand and CheckStandIn.
	Kind string
	// Target is the URL, host:port, host or interface. It is empty for a command, and for an interface that Network implies.
	Target string `json:",omitempty"`
	// Network is an [[address]] by whose network the interface is found. For a port, it also selects IPv4 or IPv6.
	Network netip.Prefix `json:",omitzero"`
	// Ignored are the addresses that the check of a port does not ask, because they move with a role. ARPRate is [Config.ARPRate].
	Ignored []netip.Addr `json:",omitempty"`
	ARPRate int          `json:",omitempty"`
	// Command is the program with its arguments, and User the user who runs it.
	Command []string `json:",omitempty"`
	User    string   `json:",omitempty"`
	// Group is the [[group]] of a command, or empty.
	Group string `json:",omitempty"`
	// Keepalived means that the command runs by keepalived's rules, and IgnoresResult that the check passes however it ends.
	Keepalived    bool `json:",omitempty"`
	IgnoresResult bool `json:",omitempty"`
	// NeedsStandIn means that the command runs only while the stand-in does. [Config.NodeChecks] sets it.
	NeedsStandIn bool `json:",omitempty"`
	// Unit is empty for a check of the node.
	Unit              string `json:",omitempty"`
	Interval, Timeout time.Duration
	// Fall and Rise are the numbers of equal results in a row that change the state.
	Fall, Rise int
	// StartPeriod is the time after the start of Unit in which failures do not count, unless the check has passed.
	StartPeriod time.Duration `json:",omitempty"`
	// Wait means that the start of Unit ends only when the check passes.
	Wait bool `json:",omitempty"`
	// Status is the expected HTTP status, or 0 for any from 200 to 399. Body is a text that the response must contain.
	Status int    `json:",omitempty"`
	Body   string `json:",omitempty"`
	// CAFile replaces the certificate authorities of the system. Insecure accepts any certificate.
	CAFile   string `json:",omitempty"`
	Insecure bool   `json:",omitempty"`
	// Host replaces the host of the URL in the request, and as the name that the certificate must have.
	Host string `json:",omitempty"`
	// SkipsProbes means that the port is tested neither through the addresses nor on standbys.
	SkipsProbes bool `json:",omitempty"`
	// Weight is set if the key minor differs from its default.
	Weight levels.CheckWeight `json:",omitempty"`
	// PassesOnOne means that the check is meant to pass on one node only, such as the primary of a database.
	PassesOnOne bool `json:",omitempty"`
}

// MayPassOnOne reports whether the check can have PassesOnOne. A dead link or a broken unit is never normal.
func (c HealthCheck) MayPassOnOne() bool {
	return c.Unit == "" && slices.Contains([]string{CheckHTTP, CheckTCP, CheckCommand}, c.Kind)
}

// PublicTarget returns what is checked, without the parts that may be secret: the credentials and the query of a URL, and the
// arguments of a command.
func (c HealthCheck) PublicTarget() string {
	switch {
	case c.Kind == CheckHTTP:
		return plaintext.PublicURL(c.Target)
	case c.Kind == CheckCommand:
		words := c.Command
		if len(words) == 3 && words[0] == checkShell && words[1] == "-c" {
			words = strings.Fields(words[2])
		}
		if len(words) == 0 || strings.Contains(words[0], "=") { // as in PGPASSWORD=secret psql
			return checkShell + " …"
		}
		if len(words) > 1 {
			return words[0] + " …"
		}

		return words[0]
	case c.Target == "":
		return c.Network.Masked().String()
	default:
		return c.Target
	}
}

// NodeChecks returns the checks that apply to this node. A node that is not eligible has only those of units. An eligible one
// also has two checks for the interface of each address: of its link, unless a [[check]] of the node names that interface, and of its port.
func (c Config) NodeChecks() []HealthCheck {
	checks := lists.Without(c.Checks, func(check HealthCheck) bool { return check.Unit == "" && !c.Levels.Eligible })
	for i := range checks {
		checks[i].NeedsStandIn = checks[i].Keepalived && c.HasStandIn()
	}
	if !c.Levels.Eligible {
		return checks
	}
	for _, address := range c.Addresses {
		link := defaultCheck(CheckLink)
		if link.Target = address.Interface; link.Target == "" {
			link.Network = address.IP
		}
		link.Name = CheckLink + ":" + link.PublicTarget()
		if !slices.ContainsFunc(checks, func(other HealthCheck) bool {
			return other.Kind == CheckLink && other.Unit == "" && other.Weight == "" && other.PublicTarget() == link.PublicTarget()
		}) {
			checks = append(checks, link)
		}
		name := CheckPort + ":" + link.PublicTarget()
		if !c.Limits.NoPortCheck && !slices.ContainsFunc(checks, func(other HealthCheck) bool { return other.Name == name }) {
			checks = append(checks, c.portCheck(name, address))
		}
	}

	return checks
}

func (c Config) portCheck(name string, of Address) HealthCheck {
	check := defaultCheck(CheckPort)
	check.Name = name
	check.Target = of.Interface
	check.Network = of.IP
	check.ARPRate = c.ARPRate()
	check.Rise = 1
	eligible := len(c.EligibleNodes())
	check.Interval = max(time.Duration(eligible)*portShare, portInterval)
	check.Ignored = lists.Map(c.Addresses, func(a Address) netip.Addr { return a.IP.Addr() })

	return check
}

// reaches reports whether the check connects to the address.
func (c HealthCheck) reaches(address netip.Addr) bool {
	host := c.Target
	if parsed, err := url.Parse(c.Target); c.Kind == CheckHTTP && err == nil {
		host = parsed.Hostname()
	} else if name, _, err := net.SplitHostPort(c.Target); err == nil {
		host = name
	}
	found, err := netip.ParseAddr(host)

	return err == nil && found == address
}

func defaultCheck(kind string) HealthCheck {
	check := HealthCheck{Kind: kind, Interval: time.Second, Timeout: time.Second, Fall: 2, Rise: 2}
	switch kind {
	case CheckLink:
		check.Fall = 1
		check.Rise = 1 // so that a brief loss of the carrier has ended before the master acts on it
	case CheckCommand:
		check.User = "nobody"
	case CheckStandIn:
		return defaultStandIn()
	}

	return check
}

// healthCheck reads one [[check]] entry.
func (r *reader) healthCheck(t *table) {
	entry := defaultCheck(t.checkKind())
	t.require("name", `every [[check]] needs one, like name = "web"`)
	isNamed := r.name(t, "name", &entry.Name)
	t.limitLength(entry.Name, maxCheckName)
	t.checkTarget(&entry)
	t.checkUnit(&entry)
	t.checkWeight(&entry)
	t.flag("one_node", &entry.PassesOnOne)
	t.requireFor(entry.MayPassOnOne(), "a check with http, tcp or command, and without unit", "one_node")
	t.checkResponse(&entry)
	r.checkScript(t, &entry)
	t.duration("interval", minCheckInterval, time.Hour, &entry.Interval)
	t.duration("timeout", minCheckTimeout, time.Hour, &entry.Timeout)
	t.integer("fall", 1, maxCheckCount, &entry.Fall)
	t.integer("rise", 1, maxCheckCount, &entry.Rise)
	if t.text("user", &entry.User) && !userPattern.MatchString(entry.User) {
		t.problem("user", "%.80q is not the name of a user", entry.User)
	}
	t.requireFor(entry.Kind == CheckCommand || entry.Kind == "", "a check with command", "user")
	switch first, twice := r.checks[entry.Name]; {
	case !isNamed:
	case twice:
		t.problem("name", "check %q is listed twice, first at %s:%d; rename one", entry.Name, first.File, first.Line)
	case len(r.config.Checks) == maxChecks:
		t.tooMany("name", "more than %d checks; combine some in one command", maxChecks)
	default:
		r.checks[entry.Name] = t.position("name")
		r.config.Checks = append(r.config.Checks, entry)
	}
}

// checkKind returns the kind of a [[check]] entry, or "" if it has none.
func (t *table) checkKind() (kind string) {
	for _, key := range []string{CheckHTTP, CheckTCP, CheckPing, CheckLink, CheckCommand, CheckStandIn} {
		switch _, present := t.lookup(key); {
		case present && kind != "":
			t.problem(key, "this check already has %s; write one [[check]] for each", kind)
		case present:
			kind = key
		}
	}
	if kind == "" {
		t.report(t.source.at(t.path, `nothing to check; add one of http, tcp, ping, link or command, like http = "http://127.0.0.1/"`))
	}

	return kind
}

// requireFor reports the keys that are present although the entry is not what they apply to.
func (t *table) requireFor(applies bool, what string, keys ...string) {
	for _, key := range keys {
		if _, present := t.values[key]; present && !applies {
			t.problem(key, "it applies only to %s; remove it", what)
		}
	}
}

// checkTarget reads the key of the kind. Its errors do not quote a URL or a command, which may contain a password.
func (t *table) checkTarget(entry *HealthCheck) {
	var err error
	switch {
	case entry.Kind == CheckCommand:
		entry.Command = t.command(CheckCommand)
	case entry.Kind == "" || !t.text(entry.Kind, &entry.Target):
	case entry.Kind == CheckHTTP:
		err = validateCheckURL(entry.Target)
	case entry.Kind == CheckTCP:
		if host, port, _ := net.SplitHostPort(entry.Target); !validCheckHost(host) || !validCheckPort(port) {
			err = fmt.Errorf(`want host:port, like "127.0.0.1:5432" or "[::1]:5432", got %.80q`, entry.Target)
		}
	case entry.Kind == CheckPing && !validCheckHost(entry.Target):
		err = fmt.Errorf(`want an IP address or a host name, like "192.0.2.1", got %.80q`, entry.Target)
	case entry.Kind == CheckLink && !validInterface(entry.Target):
		err = fmt.Errorf("%.80q is not the name of an interface", entry.Target)
	}
	t.check(entry.Kind, err)
}

var userPattern = regexp.MustCompile(`^\w[\w.@-]{0,63}$`)

func validCheckHost(host string) bool {
	_, err := netip.ParseAddr(host)

	return err == nil || validName(host) && strings.Trim(host, "0123456789.") != ""
}

func validCheckPort(port string) bool {
	number, err := strconv.ParseUint(port, 10, 16)

	return err == nil && number > 0
}

// validRequestHost reports whether the text is a host as a URL has it.
func validRequestHost(text string) bool {
	parsed, err := url.Parse("http://" + text)

	return err == nil && parsed.Host == text && validCheckHost(parsed.Hostname()) &&
		!strings.HasSuffix(text, ":") && (parsed.Port() == "" || validCheckPort(parsed.Port()))
}

func validateCheckURL(text string) error {
	switch parsed, err := url.Parse(text); {
	case len(text) > maxCheckText:
		return fmt.Errorf("it has %d bytes, limit %d", len(text), maxCheckText)
	case err != nil || parsed.Scheme != "http" && parsed.Scheme != "https" || !validCheckHost(parsed.Hostname()):
		return errors.New(`want a URL with http:// or https:// and a host, like "http://127.0.0.1:8080/health"`)
	case parsed.Port() != "" && !validCheckPort(parsed.Port()):
		return errors.New("want a port from 1 to 65535")
	default:
		return nil
	}
}

// command reads a program with its arguments, or a text for the shell. The key must be present.
func (t *table) command(key string) []string {
	words, err := parseCheckCommand(t.values[key])
	t.check(key, err)

	return words
}

func parseCheckCommand(value any) ([]string, error) {
	var words []string
	switch value := value.(type) {
	case string:
		if strings.TrimSpace(value) != "" {
			words = []string{checkShell, "-c", value}
		}
	case []any:
		for _, entry := range value {
			word, isText := entry.(string)
			if !isText {
				return nil, errors.New("want a list of strings; put each argument in quotes")
			}
			words = append(words, word)
		}
	}
	all, isText := value.(string)
	if !isText {
		all = strings.Join(words, " ")
	}
	switch {
	case len(words) == 0 || words[0] == "":
		return nil, errors.New(`want a program with its arguments, like ["/usr/bin/pg_isready", "-q"], or a string for sh -c`)
	case len(words) == 1 && strings.Contains(all, " -"):
		return nil, errors.New("the list has program and arguments in one string; separate them, or remove the brackets to use sh -c")
	case strings.Contains(words[0], "/") && !filepath.IsAbs(words[0]):
		return nil, errors.New("the program has a relative path; want an absolute one, or only its name")
	case strings.ContainsRune(all, 0):
		return nil, errors.New("it contains a NUL character, which cannot be passed to a program")
	case len(all) > maxCheckText:
		return nil, fmt.Errorf("it has %d bytes, limit %d; move it into a script", len(all), maxCheckText)
	default:
		return words, nil
	}
}

// checkUnit reads the keys of a check of a unit.
func (t *table) checkUnit(entry *HealthCheck) {
	if t.text("unit", &entry.Unit) {
		entry.StartPeriod = 10 * time.Second
		if !validUnit(entry.Unit) || !regexp.MustCompile(`^[\w:.\\-]+(@[\w:.\\@-]+)?\.[a-z]+$`).MatchString(entry.Unit) {
			t.problem("unit", "%.80q is not a unit name; want one with its suffix, like %q", entry.Unit, "nginx.service")
		}
	}
	if t.duration("start_period", 0, maxDuration, &entry.StartPeriod) {
		t.reader.places["start_period of "+entry.Name] = t.position("start_period")
	}
	t.flag("wait", &entry.Wait)
	isProbed := true
	t.flag("probe", &isProbed)
	entry.SkipsProbes = !isProbed
	t.requireFor(entry.Unit != "", "a check with unit", "start_period", "wait", "probe")
	if entry.Wait && entry.Unit != "" && !strings.HasSuffix(entry.Unit, ".service") {
		t.problem("wait", "only a service can wait for a check, and %.80s is none; remove it", entry.Unit)
	}
}

// checkWeight reads the key minor.
func (t *table) checkWeight(entry *HealthCheck) {
	isMinorByDefault := entry.Unit == "" && entry.Kind != CheckLink && entry.Kind != CheckPing
	isMinor := isMinorByDefault
	t.flag("minor", &isMinor)
	switch {
	case isMinor == isMinorByDefault:
	case isMinor:
		entry.Weight = levels.CheckMinor
		entry.SkipsProbes = entry.Unit != ""
	default:
		entry.Weight = levels.CheckMajor
	}
	if isMinor && entry.Wait {
		t.problem("minor", "with wait, %.80s does not start unless this check passes, so it is not minor; remove one of the keys", entry.Unit)
	}
}

// checkResponse reads the keys of an HTTP check.
func (t *table) checkResponse(entry *HealthCheck) {
	t.integer("status", 200, 599, &entry.Status)
	if t.text("body", &entry.Body) && len(entry.Body) > maxCheckText {
		t.problem("body", "it has %d bytes, limit %d", len(entry.Body), maxCheckText)
	}
	if t.text("ca_file", &entry.CAFile) && !filepath.IsAbs(entry.CAFile) {
		t.problem("ca_file", `want an absolute path, like "/etc/ssl/certs/internal-ca.pem"`)
	}
	t.flag("insecure", &entry.Insecure)
	if entry.Insecure && entry.CAFile != "" {
		t.problem("insecure", "it turns off the verification that ca_file is for; remove one of them")
	}
	if t.text("host", &entry.Host) && !validRequestHost(entry.Host) {
		t.problem("host", `want a host name with an optional port, like "www.example.com", got %.80q`, entry.Host)
	}
	isHTTP := entry.Kind == CheckHTTP
	t.requireFor(isHTTP, "a check with http", "status", "body", "host")
	t.requireFor(isHTTP && strings.HasPrefix(strings.ToLower(entry.Target), "https:"), "an https:// URL", "ca_file", "insecure")
}

// checkSettings returns the checks for the hash. A field that a later version adds must be omitted from JSON while it is unset.
func checkSettings(c *Config) string {
	text, _ := json.Marshal(c.Checks) // the type has no value that JSON lacks

	return string(text)
}
