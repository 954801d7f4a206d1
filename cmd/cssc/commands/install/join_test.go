package install

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/wire/token"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const joinN1 = "join 127.0.0.2 "

func TestJoinReadsTheTokenFromEverySource(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	const plan = `^(Token .*: \n)?write the key.*cluster web.*\nenable .*\nstart .*\nwait until n2 is a member`
	m.write("windows", "\xff\xfe"+strings.Join(strings.Split(m.token()+"\r\n", ""), "\x00")+"\x00")
	m.write("line", "\xef\xbb\xbfcssc join 127.0.0.2 --token "+m.token())
	m.sys.In = strings.NewReader(" " + m.token() + "\r\n")
	for _, flag := range []string{"--token " + m.token(), "--token -", "--token-file " + m.path("windows"), "--token-file " + m.path("line")} {
		m.expectNoChange(cli.OK, joinN1+"--dry-run "+flag, plan)
	}
	m.sys.TerminalIn, m.sys.readSecret = true, func(context.Context) (string, error) { return m.token(), nil }
	m.expectNoChange(cli.OK, joinN1+"--dry-run --token -", plan)
	if got := slices.Compact(m.asked); !slices.Equal(got, []string{"127.0.0.2:7950"}) {
		t.Errorf("asked %v, want the port of the token", got)
	}
	m.asked = nil
	m.expectNoChange(cli.OK, "join [::1]:7951 --dry-run --json --token "+m.token(), `"changed": true`)
	if m.asked[0] != "[::1]:7951" {
		t.Errorf("asked %v, want the port of the address", m.asked)
	}
}

func TestJoinRefusesBadInput(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	good, file := "--token "+m.token(), m.file
	m.write("large", strings.Repeat(" ", maxTokenInput)+m.token())
	for flags, pattern := range map[string]string{
		good[:60]:                          `incomplete: it has 52 of 125 characters\nhint: .*cssc token`,
		good[:60] + "0" + good[61:]:        `wrong character`,
		"--token=":                         `not a token`,
		"--token cssc9" + m.token()[5:]:    `newer version`,
		m.token():                          `must follow --token`,
		"--token-file " + m.token():        `must follow --token`,
		"--token-file " + m.path("none"):   `no such file`,
		"--token-file " + m.path("large"):  `larger than`,
		good + " --keyring " + m.path("k"): `only one of`,
	} {
		m.expectNoChange(cli.Usage, joinN1+flags, pattern)
	}
	other := token.Token{Keys: keyring.Ring{keyring.NewKey()}, Port: 1}.Text()
	m.expectNoChange(cli.Refused, joinN1+"--token "+other, `does not accept the key.*cssc token`)
	for pattern, changed := range map[string]string{
		`is called n2, and the cluster lists only: n1 n3.*cssc node add n2=ADDRESS`: strings.Replace(file, `"n2"`, `"n3"`, 1),
		`another program uses the port`:                                             strings.Replace(file, m.address, listenOnLoopback(t).Addr().String(), 1),
		`cannot run the configuration of the cluster.*x`:                            file + "[limits]\nx = 1\n",
	} {
		m.file = changed
		m.expectNoChange(cli.Refused, joinN1+good, pattern)
	}
	m.file = file
	m.write("run/snapshot.json", "")
	m.expectNoChange(cli.Refused, joinN1+good, `master of a cluster of one.*add --yes`)
	m.makeMember(8)
	m.expectNoChange(cli.Refused, joinN1+good+" --yes", `n2 is a member of the cluster web.*--force`)
	m.expectNoChange(cli.OK, joinN1+good+" --force --dry-run", `leave the cluster web`)
	m.sys.machine.IsRoot = false
	m.expectNoChange(cli.Refused, joinN1+good, `only root`)
}

func TestJoinRecognizesItsOwnAddress(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	m.sys.machine.Ask = func(context.Context, string, keyring.Ring, levels.NodeID, []byte) ([]byte, error) {
		return nil, serfcmm.ErrUnreached
	}
	m.expectNoChange(cli.Unreachable, "join 127.0.0.1 --token "+m.token(), `does not answer.*an address of this machine`)
	m.expectNoChange(cli.Unreachable, "join 203.0.113.77 --token "+m.token(), `does not answer.*firewall`)
}

// TestJoinIsUndoneIfTheAgentFails also checks what the agent finds at its start: the files of the cluster, and a vote for it alone.
func TestJoinIsUndoneIfTheAgentFails(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	const own = "[limits]\nhistory_runs = 7\n[local]\nlog_level = \"warn\"\n"
	m.write("etc/cssc.toml", own)
	before := m.files()
	m.atStart = func() {
		files := m.files()
		if text := files["etc/cssc.toml"]; !strings.HasPrefix(text, m.file) || !strings.HasSuffix(text, "[local]\nlog_level = \"warn\"\n") {
			t.Errorf("cssc.toml is\n%s\nwant that of the cluster with the own [local]", text)
		}
		if keys, err := keyring.Load(m.path("etc/keyring")); err != nil || keys.Text() != m.keys.Text() || files["etc/cssc.toml.before-join"] != own {
			t.Errorf("keys %v, %v, former file %q; want %v and %q", keys, err, files["etc/cssc.toml.before-join"], m.keys, own)
		}
		if vote, err := m.store().LoadVote(); err != nil || vote.Cluster != 7 || len(vote.Record.Voters) > 0 {
			t.Errorf("the vote is %+v, %v; want one for cluster 7 without voters", vote, err)
		}
	}
	m.expect(cli.Failed, joinN1+"--token "+m.token(), `the agent has failed.*the join is undone`)
	if want := []string{"stop", "enable", "start", "stop", "disable"}; !slices.Equal(m.calls, want) || !maps.Equal(m.files(), before) {
		t.Errorf("calls %v and files %v, want %v and the former files", m.calls, slices.Sorted(maps.Keys(m.files())), want)
	}
}

func TestMemberKeepsItsVoteInAJoin(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	m.makeMember(7)
	m.write("etc/keyring", keyring.Ring{keyring.NewKey()}.Text())
	vote := m.files()["var/vote.json"]
	m.expect(cli.Failed, joinN1+"--token "+m.token(), `the agent has failed`)
	if files := m.files(); files["var/vote.json"] != vote || files["etc/keyring"] != m.keys.Text() || slices.Contains(m.calls, "stop") {
		t.Errorf("calls %v and files %v; want the same vote, the new keys and no stop", m.calls, files)
	}
}

func TestJoinKeepsTheFilePrivate(t *testing.T) {
	t.Parallel()
	for _, own := range []fs.FileMode{0, 0o644} { // a new machine may have no file
		m := newTestMachine(t)
		if own != 0 {
			m.write("etc/cssc.toml", "")
			if err := os.Chmod(m.path("etc/cssc.toml"), own); err != nil {
				t.Fatal(err)
			}
		}
		var got fs.FileMode
		m.atStart = func() {
			if info, err := os.Stat(m.path("etc/cssc.toml")); err == nil {
				got = info.Mode().Perm()
			}
		}
		if m.expect(cli.Failed, joinN1+"--token "+m.token(), `the agent has failed`); got != 0o600 {
			t.Errorf("the former file has %v: got %v, want 0600", own, got)
		}
	}
}

// TestJoinIgnoresALockOnTheDirectory takes the lock that every user can take.
func TestJoinIgnoresALockOnTheDirectory(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	for _, c := range []struct {
		path    string
		code    int
		pattern string
	}{{m.path("etc"), cli.OK, `write the key`}, {m.sys.machine.LockFile, cli.Refused, `another cssc init or cssc join`}} {
		file, err := os.Open(c.path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
			t.Fatal(err)
		}
		m.expectNoChange(c.code, joinN1+"--dry-run --token "+m.token(), c.pattern)
	}
}

func TestJoinAdoptsTheCompatFilesOfTheMember(t *testing.T) {
	t.Parallel()
	const setting = "[role.vice]\non_member_failure = \"report\"\n"
	m := newTestMachine(t)
	m.compat = map[string]string{"compat.toml": setting, "compat-0.4.toml": "", "../other": "x"}
	m.write("etc/compat-0.4.toml", "[role.master]\non_member_failure = \"report\"\n")
	before := m.files()
	var atStart map[string]string
	m.atStart = func() { atStart = m.files() }
	m.expect(cli.Failed, joinN1+"--token "+m.token(), `the agent has failed`)
	if atStart["etc/compat.toml"] != setting || atStart["etc/compat-0.4.toml"] != "" || atStart["other"] != "" {
		t.Errorf("the agent would start with the files %v, want only the compat.toml of the member", atStart)
	}
	if after := m.files(); !maps.Equal(after, before) {
		t.Errorf("the join is undone with the files %v, want %v", after, before)
	}
}
