//nolint:dupword // pg_hba.conf repeats "all"
package profile_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/profile"
)

// server makes a profile of lines: NAME=VALUE, "pending NAME", "map TEXT", "defect TEXT", or a rule with all its fields.
func server(number, lines string) *profile.Profile {
	p := &profile.Profile{Node: "n" + number, Address: "10.0.0." + number + "/32", Settings: map[string]string{}}
	for line := range strings.SplitSeq(lines, "; ") {
		name, value, isSetting := strings.Cut(line, "=")
		switch f := strings.Fields(line); {
		case line == "":
		case isSetting:
			p.Settings[name] = value
		case f[0] == "map":
			p.Maps = append(p.Maps, f[1])
		case f[0] == "pending":
			p.Pending = append(p.Pending, f[1])
		case f[0] == "defect":
			p.Defects = append(p.Defects, f[1])
		default:
			p.Rules = append(p.Rules, profile.Rule{Type: f[0], Database: f[1], User: f[2], Address: f[3], Method: f[4], Options: strings.Join(f[5:], "")})
		}
	}

	return p
}

func TestCompare(t *testing.T) {
	t.Parallel()
	const shop, all = "host shop shop 10.1.0.0/24 md5", "host all all 10.0.0.0/8 md5"
	for name, c := range map[string]struct{ primary, standby, severe, other string }{
		"same":                  {primary: shop + "; work_mem=1", standby: shop + "; work_mem=1"},
		"rule lacks":            {primary: shop, severe: `lacks the rule "` + shop + `" of n1`},
		"wider rule":            {primary: shop, standby: all, other: "has the rule"},
		"narrower network":      {primary: shop, standby: "host shop shop 10.1.0.0/25 md5", severe: "lacks the rule"},
		"other network":         {primary: shop, standby: "host all all 10.2.0.0/16 md5", severe: "lacks the rule", other: "has the rule"},
		"only with TLS":         {primary: shop, standby: "hostssl shop shop 10.1.0.0/24 md5", severe: "lacks the rule"},
		"also without TLS":      {primary: "hostssl shop shop 10.1.0.0/24 md5", standby: shop, other: "has the rule"},
		"all is no replication": {primary: "host replication a 10.1.0.0/24 md5; " + all, standby: all, severe: "replication"},
		"host is not local":     {primary: "local all all all md5; host all all all md5", standby: "host all all all md5", severe: "local"},
		"redundant rule":        {primary: all + "; " + shop, standby: all},
		"other options":         {primary: shop + " secret", standby: shop + " another", severe: "other options"},
		"rejection lacks":       {primary: "host all bob all reject; host all all all md5", standby: "host all all all md5", severe: "reject"},
		"own rejection":         {primary: all, standby: "host all bob 10.1.0.0/24 reject; " + all, severe: "has the rule"},
		"needless rejection":    {primary: "host all bob all reject"},
		"rules for each other":  {primary: "host all a 10.0.0.2/32 md5", standby: "host all a 10.0.0.1/32 md5"},
		"rule for the standby":  {primary: "host all a 10.0.0.2/32 md5", severe: "lacks the rule"},
		"old replication":       {primary: "host replication a 10.0.0.2/32 md5"},
		"map":                   {primary: "map a", standby: "map b", severe: `pg_ident.conf lacks the line "a"`},
		"own defect":            {standby: "defect library", severe: "library"},
		"shared defect":         {primary: "defect library; defect other", standby: "defect library"},
		"memory":                {primary: "work_mem=secret", standby: "shared_buffers=2", other: "in shared_buffers, work_mem ("},
		"paths":                 {primary: "ssl_cert_file=a; ssl_ca_file=a; log_directory=a", standby: "ssl_cert_file=b; ssl_ca_file=b"},
		"own addresses":         {primary: "listen_addresses=10.0.0.1", standby: "listen_addresses=localhost, 10.0.0.2"},
		"no virtual address":    {primary: "listen_addresses=*", standby: "listen_addresses=localhost, 10.0.0.2", severe: "listen_addresses"},
		"other wildcard":        {primary: "listen_addresses=*", standby: "listen_addresses=0.0.0.0, ::"},
		"library lacks":         {primary: "shared_preload_libraries=a, b", standby: "shared_preload_libraries=a", severe: "preload"},
		"more libraries":        {primary: "shared_preload_libraries=a", standby: "shared_preload_libraries=b,$libdir/a", other: "preload"},
		"primary restarts last": {primary: "wal_level=logical; pending wal_level"},
		"standby must restart":  {primary: "wal_level=logical", standby: "pending wal_level", severe: "wal_level"},
		"rejects without TLS":   {primary: shop, standby: "hostnossl all all all reject; " + shop, severe: `has the rule "hostnossl`},
		"rejects a group":       {primary: shop, standby: "host all +g 10.1.0.0/24 reject; " + shop, severe: "has the rule"},
		"rejects a host name":   {primary: shop, standby: "host all all a.example reject; " + shop, severe: "has the rule"},
		"rejects own databases": {primary: shop, standby: "host sameuser all all reject; " + shop, severe: "has the rule"},
		"rejects other users":   {primary: shop, standby: "host all bob all reject; " + shop},
		"rejects too late":      {primary: shop, standby: shop + "; host all all all reject"},
		"method for a part":     {primary: shop, standby: "host all all 10.1.0.0/25 ldap; " + shop, severe: "has the rule"},
		"admits a part":         {primary: "host all bob all reject; " + all, standby: all, severe: `lacks the rule "host all bob`},
		"partners by name":      {primary: "host all a n2.example md5", standby: "host all a n1.example md5"},
		"each admits itself":    {primary: "host all a 10.0.0.1/32 md5", standby: "host all a 10.0.0.2/32 md5"},
		"only loopback":         {primary: "listen_addresses=10.0.0.1", standby: "listen_addresses=localhost,::1", severe: "listen_addresses"},
		"no archive":            {primary: "archive_command=secret", severe: "archive_command"},
		"held archive":          {standby: "archive_command=secret"},
		"weaker commits":        {standby: "synchronous_commit=OFF", severe: "synchronous_commit"},
		"stronger commits":      {primary: "synchronous_commit=local", other: "synchronous_commit"},
		"weaker mode":           {primary: "cssc.mode=strict", standby: "cssc.mode=asynchronous", severe: "setting mode"},
		"no slots":              {primary: "wal_level=logical", severe: "wal_level"},
		"read only":             {standby: "default_transaction_read_only=on", severe: "default_transaction_read_only"},
	} {
		found := profile.Compare(server("2", c.standby), server("1", c.primary))
		for _, pair := range [][2]string{{strings.Join(found.Severe, "\n"), c.severe}, {strings.Join(found.Others, "\n"), c.other}} {
			if got, want := pair[0], pair[1]; !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "secret") {
				t.Errorf("%s: got %+v, want %q and %q", name, found, c.severe, c.other)
			}
		}
	}
}
