package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/names"
)

var notGroupPattern = regexp.MustCompile(`[^a-z0-9_-]+`)

// Clone returns a builder for an attempt that may be discarded.
func (b *Builder) Clone() *Builder {
	clone := *b
	clone.noted = maps.Clone(b.noted)
	clone.result.Findings = slices.Clone(b.result.Findings)

	return &clone
}

// AddGroup writes a [[group]] that is named after an ID of the old configuration, and sets Group. prefer may be empty, and failback 0.
func (b *Builder) AddGroup(id, prefer string, failback time.Duration) {
	const maxLength = 22
	stem := strings.Trim(notGroupPattern.ReplaceAllString(strings.ToLower(id), "-"), "-")
	if stem = stem[:min(len(stem), maxLength)]; !names.IsGroup(stem) {
		stem = strings.TrimSuffix("group-"+stem, "-")
	}
	name := stem
	for n := 2; slices.Contains(b.groups, name); n++ {
		name = fmt.Sprintf("%s-%d", stem, n)
	}
	b.Group = ""
	switch err := b.Add("group", "", F("name", name), F("prefer", prefer), F("failback", failback)); {
	case err == nil:
	case slices.Contains(b.base.Config.GroupNames(), name):
		b.Notef(Differs, Place{}, "the cluster has group %s already, which does not get prefer = %q and failback = %q", name, prefer, failback)
	default:
		_, text, _ := strings.Cut(err.Error(), ": ")
		b.RefuseGroupsf("%s", cmp.Or(text, err.Error()))
	}
	b.Group = name
	b.groups = append(b.groups, name)
}

// groupOf returns the key group of an entry. The old tools say for whom a check or a clone counts, so it must not count for all groups.
func (b *Builder) groupOf(array string, fields []Field) string {
	isOfAll := slices.ContainsFunc(fields, func(f Field) bool { return f.Key == "role" && fmt.Sprint(f.Value) == config.RoleAll })
	if b.HasGroups && (array == "check" || isOfAll) {
		return cmp.Or(b.Group, names.DefaultGroup)
	}

	return b.Group
}

// RefuseGroupsf records why the old configuration cannot have groups.
func (b *Builder) RefuseGroupsf(format string, args ...any) {
	b.noGroups = cmp.Or(b.noGroups, fmt.Sprintf(format, args...))
}

// GroupObstacle says why the translation must be repeated without groups, or returns "".
func (b *Builder) GroupObstacle() string {
	if invalid, ok := errors.AsType[*config.InvalidError](b.check(b.text)); ok && len(b.groups) > 0 {
		b.RefuseGroupsf("%s", invalid.Problems[0].Text)
	}
	fact, _, _ := strings.Cut(b.noGroups, "; ") // the advice is for a file with groups

	return fact
}
