package keepalived

import (
	"cmp"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
)

// mailScript sends the event of an alert. Its arguments are the sender, the recipients, and the arguments of curl.
const mailScript = `from=$1 to=$2; shift 2; printf 'From: %s\nTo: %s\nSubject: [%s] %s\n\n%s\n\n%s\n' "$from" "$to" ` +
	`"$CSSC_CLUSTER" "$CSSC_EVENT" "$CSSC_TEXT" "$CSSC_STATUS" | curl -sS --crlf -T - "$@"`

// userOf returns the user of a script.
func (m *machine) userOf(s script) string {
	if name := cmp.Or(s.user, m.scriptUser); name != "" {
		return name
	}

	return keepalivedconf.DefaultUser()
}

// reviewScript notes a script that cannot work as it is.
func (t *translation) reviewScript(s script) {
	if len(s.command) == 0 {
		return
	}
	text := strings.Join(s.command, " ")
	t.noteNodeIn(s.Place, text)
	if content, isKnown := t.scriptText(s.Place, s.command[0]); isKnown {
		text += "\n" + content
		if !strings.HasPrefix(content, "#!") {
			t.Faultf(s.Place, "%s does not begin with #!, which keepalived may take for a success without running it; "+
				"add #!/bin/sh, and test the script", s.command[0])
		}
	}
	if unitStatePattern.MatchString(text) {
		t.Lostf(s.Place, "the script asks systemd for the state of keepalived.service, or signals or reloads it; "+
			"that unit stays inactive, so use pidof keepalived and systemctl stop keepalived")
	}
}

// hook is a [[hook]] without its node.
type hook struct {
	address, user string
	// commands are in the order of states.
	commands [4][]string
}

func states() [4]string {
	return [4]string{config.HookMaster, config.HookBackup, config.HookFault, config.HookStop}
}

// nodeHook is a hook with its origin.
type nodeHook struct {
	hook

	at       importer.Place
	subject  string
	machines []*machine
	router   *router
}

// writeHooks writes a hook for all nodes if all files have it, and otherwise one for each node that does.
func (t *translation) writeHooks() {
	var all []*nodeHook
	hooks := t.hooks()
	for _, h := range hooks {
		at := slices.IndexFunc(all, func(other *nodeHook) bool {
			return !slices.Contains(other.machines, h.machines[0]) && other.subject == h.subject && reflect.DeepEqual(other.hook, h.hook)
		})
		if at >= 0 {
			all[at].machines = append(all[at].machines, h.machines...)
		} else {
			all = append(all, h)
		}
	}
	for _, h := range all {
		if len(h.machines) == len(t.machines) {
			t.writeHook(h, "")

			continue
		}
		for _, m := range h.machines {
			if m.name == "" {
				t.Lostf(h.at, "%s differs between the nodes; write NODE=FILE to say which node this is", h.subject)
			} else {
				t.writeHook(h, m.name)
			}
		}
	}
	for _, h := range hooks {
		t.watchStartedUnits(h.router, script{Place: h.at, command: h.commands[0]})
	}
}

func (t *translation) writeHook(h *nodeHook, node string) {
	fields := []importer.Field{
		importer.F("name", t.unique(safeName(h.subject+" "+node, ""))), importer.F("node", node), importer.F("address", h.address),
		importer.F("user", h.user), importer.F("keepalived", true),
	}
	for n, state := range states() {
		fields = append(fields, importer.F(state, h.commands[n]))
	}
	if t.add(h.at, h.subject, "hook", fields...) {
		t.needStandIn(0)
		t.Samef(h.at, "%s runs with the same arguments, as a [[hook]] of %s", h.subject, cmp.Or(node, "all nodes"))
	}
}

// hooks returns those of all machines, in the order in which keepalived starts the scripts.
func (t *translation) hooks() (all []*nodeHook) {
	done := map[*group]bool{}
	var ofGroups []*nodeHook
	for _, r := range t.routers {
		for _, i := range r.all {
			all = append(all, t.hooksOf(r, i.machine, &i.unit, "INSTANCE", i.healthy(0))...)
			if i.group != nil && !done[i.group] {
				done[i.group] = true
				ofGroups = append(ofGroups, t.hooksOf(r, i.machine, &i.group.unit, "GROUP", 0)...)
			}
		}
	}

	return append(all, ofGroups...)
}

func (t *translation) hooksOf(r *router, m *machine, u *unit, kind string, priority int) (hooks []*nodeHook) {
	address := ""
	if r.isVice && len(r.addresses) > 0 {
		address = r.addresses[0].ip.Addr().String()
	}
	for _, keyword := range []string{"notify_master", "notify_backup", "notify_fault", "notify_stop", "notify"} {
		s, isSet := u.notifies[keyword]
		if !isSet {
			continue
		}
		t.reviewScript(s)
		h := &nodeHook{hook{address: address, user: m.userOf(s)}, s.Place, keyword + " of " + u.name, []*machine{m}, r}
		for n, state := range states() {
			switch keyword {
			case "notify":
				h.commands[n] = append(slices.Clone(s.command), kind, u.name, strings.ToUpper(state), strconv.Itoa(priority))
			case "notify_" + state:
				h.commands[n] = s.command
			}
		}
		if keyword == "notify" && kind == "INSTANCE" && (len(t.machines) == 1 || m.hasWeights()) {
			t.Differsf(s.Place, "the last argument of notify is always %d, the priority of this file without a fault", priority)
		}
		hooks = append(hooks, h)
	}

	return hooks
}

func (m *machine) hasWeights() bool {
	return slices.ContainsFunc(m.instances, func(i *instance) bool {
		return slices.ContainsFunc(i.tracks, func(t track) bool { return t.weight != 0 })
	})
}

func (m *machine) sendsMail() bool {
	return slices.ContainsFunc(m.instances, func(i *instance) bool {
		return *cmp.Or(i.sendsMail, &m.mail.isDefault) || i.group != nil && *cmp.Or(i.group.sendsMail, &m.mail.isDefault)
	})
}

func (t *translation) writeMail() {
	var written []string
	for _, m := range t.machines {
		at := cmp.Or(m.mail.Place, m.Place)
		switch isComplete := len(m.mail.recipients) > 0 && m.mail.server != ""; {
		case !m.sendsMail() && len(m.mail.recipients) > 0:
			t.Samef(at, "no mail is sent about the addresses, because no instance has smtp_alert")
		case !m.sendsMail():
		case !isComplete:
			t.Faultf(at, "smtp_alert sends nothing without both notification_email and smtp_server")
		case written == nil:
			written = m.mail.recipients
			if t.add(at, "smtp_alert", "alert", importer.F("name", "keepalived-mail"), importer.F("command", m.mail.command())) {
				t.Differsf(at, "mail goes to the same server and recipients, with the events and texts of cssc; it needs curl")
			}
		case !slices.Equal(written, m.mail.recipients):
			t.Lostf(at, "all nodes mail to the recipients of the preferred node; add these to the [[alert]]")
		}
	}
}

func (m mail) command() []string {
	sender := cmp.Or(m.sender, "keepalived@localhost")
	command := []string{
		"/bin/sh", "-c", mailScript, "mail", sender, strings.Join(m.recipients, ", "),
		"--url", fmt.Sprint(&url.URL{Scheme: "smtp", Host: m.server}), "--mail-from", mailbox(sender),
	}
	for _, recipient := range m.recipients {
		command = append(command, "--mail-rcpt", mailbox(recipient))
	}

	return command
}

// mailbox returns the address in "Name <address>".
func mailbox(text string) string {
	return strings.TrimSuffix(text[strings.LastIndexByte(text, '<')+1:], ">")
}
