package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/profile"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/replicated"
)

func TestOnlyANewDifferenceIsAWarning(t *testing.T) {
	t.Parallel()
	var c comparer
	begin := time.Now()
	for _, step := range []struct {
		at           time.Duration
		severe, want string
		isPrimary    bool
	}{
		{0, "a", "warning: a", false}, // a rollout may restart the server
		{time.Second, "", "", false},
		{2 * time.Second, "a", "warning: a", false},
		{time.Minute, "a", "warning: a", false},
		{2 * time.Minute, "a b", "a, and b", false},
		{2 * time.Minute, "b", "warning: b", false},
		{2 * time.Minute, "b", "clients lack what the last primary had: b; if that is meant, run: rm " + primaryProfilePath, true},
	} {
		if got := c.describe(profile.Differences{Severe: strings.Fields(step.severe)}, step.isPrimary, begin.Add(step.at)); got.obstacle != step.want {
			t.Errorf("at %v: got %q, want %q", step.at, got.obstacle, step.want)
		}
	}
}

func TestLogIsLostOnlyAfterRepeatedMissesOfOneFile(t *testing.T) {
	t.Parallel()
	const file, next, oldest = "000000010000000000000005\n", "000000020000000000000005\n", "0000000000000006"
	for name, c := range map[string]struct {
		missed, oldest string
		want           bool
	}{
		"lost":                {strings.Repeat(next+file, missesOfLostFile), oldest, true},
		"archive is down":     {strings.Repeat(strings.TrimSpace(file)+"?\n", missesOfLostArchive-1), oldest, false},
		"archive is lost":     {strings.Repeat(strings.TrimSpace(file)+"?\n", missesOfLostArchive), oldest, true},
		"too few":             {strings.Repeat(next+file, missesOfLostFile-1), oldest, false},
		"the primary has it":  {strings.Repeat(file, missesOfLostFile), "0000000000000005", false},
		"history of a branch": {strings.Repeat("00000002.history\n", missesOfLostFile), oldest, false},
	} {
		if got := isLogLost(c.missed, c.oldest); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func (n *testNode) encodeProfile(p *profile.Profile) string {
	text, err := json.Marshal(p)
	n.must(err)

	return string(text)
}

func TestServerPublishesItsProfile(t *testing.T) {
	n := newNode(t)
	n.cluster.hosts["n1"] = replicated.Host{Name: n.root + "/n1", IP: netip.MustParseAddr("fe80::1%lan")}
	n.auditor.result.Store(&audit{defects: []string{"x"}})
	local := n.listen("n1")
	local.answer(profileQuery, "setting|ssl|on", "map|m a b", "map|m a b", "rule|host|db|app|10.0.0.0|255.255.240.0|md5|7",
		"rule|hostssl|all|all|name||cert|")
	want := n.encodeProfile(&profile.Profile{
		Node: "n1", Address: "fe80::1/128", Settings: map[string]string{"ssl": "on"}, Maps: []string{"m a b"}, Defects: []string{"x"},
		IsArchiveDown: true, Rules: []profile.Rule{
			{Type: "host", Database: "db", User: "app", Address: "10.0.0.0/20", Method: "md5", Options: "7"},
			{Type: "hostssl", Database: "all", User: "all", Address: "name", Method: "cert"},
		},
	})
	n.must(n.comparer.compare(t.Context(), &serverRole{isPrimary: true, isArchiveDown: true}))
	n.expect("the result", *n.comparer.result.Load(), comparison{isArchiveDown: true})
	local.answer(profileQuery, "error 55P03")
	n.expectError(n.comparer.compare(t.Context(), &serverRole{}), "55P03")
	n.expect("the profile", n.read(ownProfilePath), want)
}

func TestProfileOfThePrimaryStaysUntilItsSuccessorLacksNothing(t *testing.T) {
	const severe = "the setting ssl differs from that of n2 (set it as there)"
	const other = "differs from the primary in work_mem (unless that is meant, set it as on n2)"
	n := newNode(t)
	logged := n.keepLog()
	local := n.listen("n1")
	local.answer(profileQuery, "setting|work_mem|1")
	text := n.encodeProfile(&profile.Profile{Node: "n2", Settings: map[string]string{"ssl": "on"}, IsArchiveDown: true})
	n.listen("n2").answer(primaryProfileQuery, hex.EncodeToString([]byte(text)))
	check := func(role serverRole, want comparison, saved string) {
		t.Helper()
		n.must(n.comparer.compare(t.Context(), &role))
		n.expect("the result", []any{*n.comparer.result.Load(), n.read(primaryProfilePath)}, []any{want, saved})
	}
	check(serverRole{upstream: n.cluster.HostOf("n2")}, comparison{"warning: " + severe, "warning: " + other, true}, text)
	lacks := "clients lack what the last primary had: " + severe + "; if that is meant, run: rm " + primaryProfilePath
	check(serverRole{isPrimary: true}, comparison{lacks, "", true}, text)
	local.answer(profileQuery, "setting|ssl|on")
	check(serverRole{}, comparison{isArchiveDown: true}, text)
	check(serverRole{isPrimary: true}, comparison{isArchiveDown: true}, "")
	const compared = `"compared with the last primary" differences=`
	n.expectLines("the log", logged(), compared+`"[`+severe+" "+other+`]"`, compared+"[]")
	n.write(primaryProfilePath, "{")
	n.expectError(n.comparer.compare(t.Context(), &serverRole{}), "JSON")
}

func TestADifferenceOutlastsARestart(t *testing.T) {
	const severe = "the setting ssl differs from that of n2 (set it as there)"
	n := newNode(t)
	local := n.listen("n1")
	n.write(primaryProfilePath, n.encodeProfile(&profile.Profile{Node: "n2", Settings: map[string]string{"ssl": "on"}}))
	restart := func(want string) {
		t.Helper()
		n.comparer = newComparer(n.installation, n.cluster, n.auditor)
		n.expect("the first obstacle", n.comparer.result.Load().obstacle, want)
	}
	local.answer(profileQuery, "setting|work_mem|1")
	n.must(n.comparer.compare(t.Context(), &serverRole{}))
	restart("warning: " + severe)
	n.write(severePath, `{"`+severe+`": "2000-01-01T00:00:00Z"}`)
	restart(severe)
	n.must(n.comparer.compare(t.Context(), &serverRole{}))
	n.expect("the obstacle after a comparison", n.comparer.result.Load().obstacle, severe)
	local.answer(profileQuery, "setting|ssl|on")
	n.must(n.comparer.compare(t.Context(), &serverRole{}))
	restart("")
}

func TestOnlyAnAnswerOfThePrimaryReplacesItsProfile(t *testing.T) {
	forEach(t, map[string][4]string{
		"a new one": {primaryProfileQuery, "7b7d", "{}", ""}, "the same": {primaryProfileQuery, "6e756c6c", "null", ""},
		"none": {primaryProfileQuery, "", "", ""}, "no digits": {primaryProfileQuery, "7bzz", "null", "invalid byte"},
		"an error": {primaryProfileQuery, "error 42501", "null", "42501"}, "no login": {login, "error 28P01", "null", "28P01"},
	}, func(n *testNode, c [4]string) {
		n.write(primaryProfilePath, "null")
		n.listen("n1")
		n.listen("n2").answer(c[0], c[1])
		n.expectError(n.comparer.compare(n.t.Context(), &serverRole{upstream: n.cluster.HostOf("n2")}), c[3])
		n.expect("the profile", []any{n.read(primaryProfilePath), n.has(primaryProfilePath)}, []any{c[2], c[2] != ""})
	})
}

func TestComparisonWaitsForASampleAndAnAudit(t *testing.T) {
	n := newNode(t)
	local := n.listen("n1")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c := newComparer(n.installation, n.cluster, n.auditor)
		go c.run(ctx)
		check := func(delay time.Duration, want int) {
			t.Helper()
			pass(delay)
			n.expect("the comparisons", len(local.received(profileQuery)), want)
		}
		c.role.Store(&serverRole{})
		check(compareInterval, 0)
		c.role.Store(nil)
		n.auditor.result.Store(&audit{hasRun: true})
		check(compareInterval, 0)
		c.role.Store(&serverRole{})
		check(compareInterval, 1)
		async.Wake(c.changed)
		check(0, 2)
	})
	n.expect("leaves its profile", n.has(ownProfilePath), false)
}

func TestReportNamesFourDifferences(t *testing.T) {
	t.Parallel()
	const four = "a, and b, and c, and d"
	for all, want := range map[string]string{"a b c d": four, "a b c d e": four + ", and 1 more in: journalctl -u 'cssc-postgresql*'"} {
		if got := summarize(strings.Fields(all)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
