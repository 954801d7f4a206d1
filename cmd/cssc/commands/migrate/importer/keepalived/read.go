package keepalived

import (
	"cmp"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
)

// reader turns statements into a machine, and notes what keepalived ignores in them.
type reader struct {
	*importer.Builder
	*machine

	// defaultUser runs the scripts that name none: keepalived_script, root if that user does not exist, or "" if that is unknown.
	defaultUser string
	isSecured   bool
	// err is the first reason to give up.
	err error
}

func readMachine(b *importer.Builder, path, defaultUser string, statements []*statement) (*machine, error) {
	r := &reader{Builder: b, defaultUser: defaultUser, machine: &machine{File: path, probes: map[[2]string]*probe{}}}
	r.balancer = findBalancer(statements)
	r.each(inRoot, &statement{block: statements}, r.root)
	if len(r.instances) == 0 && r.err == nil {
		r.err = r.Errorf("there is no vrrp_instance, so there is nothing to translate")
	}
	if r.err == nil {
		r.resolve()
	}

	return r.machine, r.err
}

// each passes the statements of a block to read, which reports whether it knows the keyword.
func (r *reader) each(block int, parent *statement, read func(*statement) bool) {
	for i, s := range parent.block {
		if read(s) || r.balancing(block, s) {
			continue
		}
		known := remarkOn(block, s.keyword())
		switch {
		case known != nil && known.kind == importer.Lost && s.hasBlock && len(s.block) == 0 && len(s.words) == 1:
			r.Samef(s.Place, "%s is empty", s.keyword())
		case known != nil:
			r.Notef(known.kind, s.Place, "%s: %s", s.keyword(), known.text)
		case s.hasBlock && block != inRoot:
			r.Faultf(s.Place, "keepalived does not know %.40q here, and takes its } for the end of %s", s.keyword(), parent.keyword())
			r.each(block, s, read)
			for _, skipped := range parent.block[i+1:] {
				r.Lostf(skipped.Place, "%.40q has no effect in keepalived either; correct line %d", skipped.keyword(), s.Line)
			}

			return
		default:
			r.Faultf(s.Place, "keepalived does not know %.40q here, and ignores it", s.keyword())
		}
	}
}

func (r *reader) root(s *statement) bool {
	switch s.keyword() {
	case "global_defs":
		r.each(inGlobals, s, r.global)
	case "vrrp_script":
		r.script(s)
	case "vrrp_track_process":
		r.process(s)
	case "vrrp_instance":
		r.instance(s)
	case "vrrp_sync_group":
		r.group(s)
	default:
		return false
	}
	if len(r.instances)+len(r.groups)+len(r.probes) > maxBlocks {
		r.fail(s.Errorf("more than %d instances, groups and scripts; cssc has one master, so split the file", maxBlocks))
	}

	return true
}

func (r *reader) fail(err error) { r.err = cmp.Or(r.err, err) }

func (r *reader) global(s *statement) bool {
	switch s.keyword() {
	case "router_id":
		r.routerID = s.word(1)
	case "vmac_prefix":
		r.vmacPrefix = s.word(1)
	case "default_interface":
		r.defaultInterface = r.value(s, 1)
	case "script_user":
		r.scriptUser = cmp.Or(r.user(s, s.words[1:]), "keepalived_script")
	case "enable_script_security":
		r.isSecured = true

		return false // it has a remark
	case "notification_email":
		r.mail.Place = s.Place
		r.mail.recipients = append(r.mail.recipients, allWords(s.block)...)
	case "notification_email_from":
		r.mail.sender = s.word(1)
	case "smtp_server":
		r.mail.server = net.JoinHostPort(s.word(1), cmp.Or(s.word(2), "25"))
	case "smtp_alert", "smtp_alert_vrrp":
		r.mail.isDefault = isOn(s)
	default:
		return false
	}

	return true
}

func (r *reader) group(block *statement) {
	g := &group{unit: newUnit(block)}
	r.groups = append(r.groups, g)
	r.each(inGroup, block, func(s *statement) bool {
		switch s.keyword() {
		case "group":
			g.members = append(g.members, s.block...)
		case "global_tracking", "sync_group_tracking_weight":
			g.keepsWeight = true
		default:
			return r.common(&g.unit, s)
		}

		return true
	})
}

func newUnit(s *statement) unit {
	return unit{Place: s.Place, name: s.word(1), notifies: map[string]script{}}
}

// common reads the keywords of both instances and sync groups.
func (r *reader) common(u *unit, s *statement) bool {
	switch keyword := s.keyword(); keyword {
	case "track_script", "track_process", "track_interface":
		for _, entry := range s.block {
			kind := strings.TrimPrefix(keyword, "track_")
			u.tracks = append(u.tracks, track{statement: entry, kind: kind, probe: r.probes[[2]string{kind, r.value(entry, 0)}]})
		}
		if len(u.tracks) > maxBlocks {
			r.fail(s.Errorf("more than %d tracked entries", maxBlocks))
		}
	case "notify", "notify_master", "notify_backup", "notify_fault", "notify_stop":
		r.notify(u, s)
	case "smtp_alert":
		u.sendsMail = new(isOn(s))
	default:
		return false
	}

	return true
}

// resolve connects the sync groups with their instances, and drops the tracks that keepalived ignores.
func (r *reader) resolve() {
	for _, g := range r.groups {
		g.tracks = r.resolved(g.tracks)
		r.connect(g)
	}
	for _, i := range r.instances {
		i.tracks = slices.DeleteFunc(r.resolved(i.tracks), func(t track) bool { return r.isOwnLink(i, t) })
		if i.group != nil {
			if !i.group.keepsWeight {
				r.dropSyncedWeights(i)
			}
			i.tracks = append(i.tracks, i.group.tracks...)
		}
	}
	for _, p := range r.probes {
		if !p.isMentioned {
			r.Faultf(p.Place, "%s never runs, because no instance tracks it; it is left out", p)
		}
	}
}

func (r *reader) connect(g *group) {
	for _, name := range allWords(g.members) {
		if at := slices.IndexFunc(r.instances, func(i *instance) bool { return i.name == name && i.group == nil }); at >= 0 {
			r.instances[at].group = g
		} else {
			r.Faultf(g.Place, "sync group %s names %s, which is not an instance or is in a group already", g.name, name)
		}
	}
}

// isOwnLink reports whether a track names the interface of its instance, which keepalived ignores.
func (r *reader) isOwnLink(i *instance, t track) bool {
	isOwn := t.kind == linkProbe && t.probe.name == i.device
	if isOwn && t.weight != 0 {
		r.Faultf(t.Place, "keepalived ignores the weight of %s, which is that of the instance", t.probe)
	} else if isOwn {
		r.Samef(t.Place, "%s is that of the instance, and is checked without this line", t.probe)
	}

	return isOwn
}

func (r *reader) dropSyncedWeights(i *instance) {
	var kept []track
	for _, t := range i.tracks {
		switch {
		case t.weight != 0 && t.kind == scriptProbe:
			r.Faultf(t.Place,
				"%s can never move the address: keepalived ignores a weighted script in a member of a sync group; it is left out", t.probe)

			continue
		case t.weight != 0 && t.kind == linkProbe:
			r.Faultf(t.Place, "keepalived ignores the weight of %s in a member of a sync group", t.probe)
			t.weight = 0
		}
		kept = append(kept, t)
	}
	i.tracks = kept
}

func (r *reader) resolved(tracks []track) (found []track) {
	for _, t := range tracks {
		switch later := r.probes[[2]string{t.kind, t.keyword()}]; {
		case t.kind == linkProbe:
			t.probe = &probe{kind: linkProbe, name: r.realDevice(t.keyword()), Place: t.Place}
		case t.probe == nil && later != nil:
			later.isMentioned = true
			r.Faultf(t.Place,
				"%s never runs: keepalived ignores what is defined after its use; it is left out, so move it up and import again", later)

			continue
		case t.probe == nil:
			r.Faultf(t.Place, "%s %s is tracked but not defined, so nothing is checked", t.kind, t.keyword())

			continue
		}
		t.probe.isMentioned = true
		t.weighting = t.probe.weighting
		if t.word(1) == "weight" {
			r.weight(t.statement, 2, &t.weighting)
		}
		if !slices.ContainsFunc(found, func(other track) bool { return other.probe.String() == t.probe.String() }) {
			found = append(found, t)
		}
	}

	return found
}

func (r *reader) weight(s *statement, index int, into *weighting) {
	r.number(s, index, -254, 254, &into.weight)
	if word := s.word(index + 1); word == "reverse" || word == "noreverse" {
		into.isReverse = word == "reverse"
	}
}

// value returns a word that must not be a placeholder.
func (r *reader) value(s *statement, index int) string {
	word := s.word(index)
	if keepalivedconf.IsPlaceholder(word) {
		r.fail(s.Errorf("%.40q is a placeholder: %s", word, keepalivedconf.RenderHint))
	}

	return word
}

func (r *reader) number(s *statement, index, least, most int, into *int) {
	if number, err := strconv.Atoi(r.value(s, index)); err == nil && number >= least && number <= most {
		*into = number
	} else {
		r.Faultf(s.Place, "%.40q is not a number from %d to %d, so keepalived ignores it", s.word(index), least, most)
	}
}

func (r *reader) seconds(s *statement, into *time.Duration) {
	if seconds, err := strconv.ParseFloat(r.value(s, 1), 64); err == nil && seconds >= 0 && seconds < math.MaxInt32 {
		*into = time.Duration(seconds * float64(time.Second)).Round(time.Millisecond)
	} else {
		r.Faultf(s.Place, "%.40q is not a number of seconds, so keepalived ignores it", s.word(1))
	}
}

func isOn(s *statement) bool { return !slices.Contains([]string{"off", "false", "no"}, s.word(1)) }

func allWords(block []*statement) (words []string) {
	for _, s := range block {
		words = append(words, s.words...)
	}

	return words
}
