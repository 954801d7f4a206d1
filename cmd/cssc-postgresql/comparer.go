package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/bits"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/profile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// Each server writes its profile to a file, and a standby reads that of its primary through that server. The role for replication may read
// only below the data directory, hence the link. The file itself is elsewhere, because this program must not wait for that disk.

const (
	profileLink = "pg_stat_tmp/cssc_profile"

	compareInterval = 5 * time.Second
	// rolloutTime is how long a new difference fails no status, because the same change may be on its way to this node. It covers a minute
	// and an audit.
	rolloutTime = 100 * time.Second

	// This program's session overrides some settings, so their files tell. An unknown name is an error, which the audit reports.
	profileQuery = `select 'setting', name, value, '', '', '', '', '' from (
    select distinct on (1) lower(f.name) as name, case source when 'configuration file' then s.setting else f.setting end as value, boot_val
    from pg_file_settings f left join pg_settings s on lower(s.name) = lower(f.name)
    where s.name is not null or f.name like '%.%' order by 1, seqno desc) last
  where value is distinct from boot_val and value <> '(disabled)'
union all select 'pending', lower(name), '', '', '', '', '', '' from pg_settings where pending_restart
union all select 'map', concat_ws(' ', map_name, sys_name, pg_username), '', '', '', '', '', ''
  from pg_ident_file_mappings where error is null
union all (select 'rule', type, db, who, address, netmask, auth_method, hashtext(options::text)::text
  from pg_hba_file_rules() with ordinality r, unnest(database) db, unnest(user_name) who where who <> 'cssc' order by ordinality, db, who)`
	primaryProfileQuery = `select encode(pg_read_binary_file('` + profileLink + `', 0, 16000000, true), 'hex')`
)

// comparer keeps the differences from the primary current. Nothing waits for it.
type comparer struct {
	*installation

	agent   cluster
	auditor *auditor
	// changed has room for one signal that the files or the role of the server have changed.
	changed chan struct{}
	// role is that of the last sample, or nil.
	role   atomic.Pointer[serverRole]
	result atomic.Pointer[comparison]

	// severeSince has the beginning of each severe difference.
	severeSince map[string]time.Time
	logged      []string
}

type serverRole struct {
	isPrimary, isArchiveDown bool
	// upstream is set while a standby streams.
	upstream replicated.Host
}

// comparison is what the status shows.
type comparison struct {
	obstacle, note string
	// isArchiveDown is that of the primary.
	isArchiveDown bool
}

// newComparer continues with the severe differences that the last process has found. A vice loses its role for one, which restarts this
// program. If the difference were new then, the status would pass again, and the node would get its role back.
func newComparer(i *installation, agent cluster, a *auditor) *comparer {
	c := &comparer{installation: i, agent: agent, auditor: a, changed: make(chan struct{}, 1)}
	saved, _ := os.ReadFile(severePath) // there is none after a boot
	_ = json.Unmarshal(saved, &c.severeSince)
	known := profile.Differences{Severe: slices.Sorted(maps.Keys(c.severeSince))}
	c.result.Store(new(c.describe(known, false, time.Now())))

	return c
}

// linkProfile precedes each start, because a copy of the data lacks the link.
func (i *installation) linkProfile() error {
	return i.owner.do(func() error { return relinkFile(ownProfilePath, i.path(profileLink)) })
}

func (c *comparer) run(ctx context.Context) {
	defer func() { _ = os.Remove(ownProfilePath) }() // the next program may be of a release without profiles
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.changed:
		case <-time.After(compareInterval):
		}
		if role := c.role.Load(); role != nil && c.auditor.result.Load().hasRun {
			limited, cancel := context.WithTimeout(ctx, probeTimeout)
			_ = c.compare(limited, role) // the samples judge the server, and the last result stays
			cancel()
		}
	}
}

// compare asks its own server first. That notices a lock on a catalog, under which each login to the primary would keep a connection.
func (c *comparer) compare(ctx context.Context, role *serverRole) error {
	own, err := c.readProfile(ctx)
	if err != nil {
		return err
	}
	own.IsArchiveDown = role.isArchiveDown
	text, err := json.Marshal(own)
	if err != nil {
		return err
	}
	err = errors.Join(c.writeSecret(ownProfilePath, string(text)), c.fetchProfile(ctx, role.upstream))
	primary := *own
	if saved, readErr := os.ReadFile(primaryProfilePath); readErr == nil {
		primary = profile.Profile{}
		if err := json.Unmarshal(saved, &primary); err != nil {
			return err
		}
	}
	found := profile.Compare(own, &primary)
	if all := slices.Concat(found.Severe, found.Others); !slices.Equal(all, c.logged) {
		c.log.InfoContext(ctx, "compared with the last primary", "differences", all)
		c.logged = all
	}
	if role.isPrimary && len(found.Severe) == 0 {
		err = os.RemoveAll(primaryProfilePath)
	}
	before := c.severeSince
	result := c.describe(found, role.isPrimary, time.Now())
	if !maps.Equal(before, c.severeSince) {
		saved, _ := json.Marshal(c.severeSince) // the type has no value that JSON lacks
		err = errors.Join(err, replaceFile(severePath, saved, privateMode, false))
	}
	result.isArchiveDown = primary.IsArchiveDown
	c.result.Store(&result)

	return err
}

// describe marks an obstacle as a warning while it is new. It then refuses a switchover, but fails no status.
func (c *comparer) describe(found profile.Differences, isPrimary bool, now time.Time) (result comparison) {
	since := map[string]time.Time{}
	isNew := true
	for _, text := range found.Severe {
		since[text] = cmp.Or(c.severeSince[text], now)
		isNew = isNew && now.Sub(since[text]) < rolloutTime
	}
	c.severeSince = since
	result.obstacle = summarize(found.Severe)
	switch {
	case result.obstacle == "":
	case isPrimary:
		result.obstacle = "clients lack what the last primary had: " + result.obstacle + "; if that is meant, run: rm " +
			shell.Quote(primaryProfilePath)
	case isNew:
		result.obstacle = levels.PlanWarning + result.obstacle
	}
	if !isPrimary && len(found.Others) > 0 {
		result.note = levels.PlanWarning + summarize(found.Others)
	}

	return result
}

// summarize returns as many differences as fit into a report.
func summarize(all []string) string {
	const most = 4
	if len(all) > most {
		all = append(all[:most:most], fmt.Sprintf("%d more in: journalctl -u 'cssc-postgresql*'", len(all)-most))
	}

	return strings.Join(all, ", and ")
}

func (c *comparer) readProfile(ctx context.Context) (*profile.Profile, error) {
	self, hosts := c.agent.Hosts()
	address := hosts[self].IP.WithZone("")
	own := &profile.Profile{
		Node: self, Address: netip.PrefixFrom(address, address.BitLen()).String(), Settings: map[string]string{},
		Defects: c.auditor.result.Load().defects,
	}
	rows, err := c.askDatabase(ctx, adminDatabase, profileQuery)
	for _, row := range rows {
		switch row[0] {
		case "setting":
			own.Settings[row[1]] = row[2]
		case "pending":
			own.Pending = append(own.Pending, row[1])
		case "map":
			own.Maps = lists.AppendNew(own.Maps, row[1])
		default:
			own.Rules = append(own.Rules,
				profile.Rule{Type: row[1], Database: row[2], User: row[3], Address: withMask(row[4], row[5]), Method: row[6], Options: row[7]})
		}
	}

	return own, err
}

// withMask returns the prefix of an address with a netmask. A name has none.
func withMask(address, netmask string) string {
	mask, err := netip.ParseAddr(netmask)
	if err != nil {
		return address
	}
	length := 0
	for _, part := range mask.AsSlice() {
		length += bits.OnesCount8(part)
	}

	return fmt.Sprint(address, "/", length)
}

// fetchProfile saves the profile of the primary on a host, if there is one.
func (c *comparer) fetchProfile(ctx context.Context, host replicated.Host) error {
	if host.Name == "" {
		return nil
	}
	connection, err := c.connectRemote(ctx, host, forStatements)
	if err != nil {
		return err
	}
	defer closeConnection(connection)
	row, err := queryRow(ctx, connection, primaryProfileQuery, 1)
	if err != nil {
		return err
	}
	text, err := hex.DecodeString(row[0])
	if saved, _ := os.ReadFile(primaryProfilePath); err != nil || bytes.Equal(saved, text) { // there may be none yet
		return err
	}
	if len(text) == 0 { // that primary has none
		return os.Remove(primaryProfilePath)
	}

	return replaceFile(primaryProfilePath, text, privateMode, true)
}
