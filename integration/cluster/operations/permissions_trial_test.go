//go:build integration && trials

package operations_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// ownPaths is a shell expression for all directories and files of cssc that change at run time.
const ownPaths = "$(find /etc /run /var/lib -maxdepth 1 -name 'cssc*')"

// lockEverything makes nobody hold an exclusive lock on each of ownPaths that nobody can open, until the test ends.
func lockEverything(t *testing.T, node *lab.Node) {
	t.Helper()
	paths := node.Run(t, "sh", "-c", "find "+ownPaths+" -type f -o -type d")
	node.Run(t, "sh", "-c", `for path in `+strings.Join(strings.Fields(paths), " ")+`; do
		if `+harness.AsNobody+`flock -n "$path" true 2>/dev/null; then
			systemd-run --quiet --uid=nobody -p Type=notify -p NotifyAccess=all flock "$path" sh -c 'systemd-notify --ready; exec sleep infinity'
		fi
	done`)
}

// TestTrialOrdinaryUserHoldsUpNothing sets up a cluster with a private cssc.toml while nobody holds every lock that nobody can get. It then
// looks for files and sockets that nobody can write, and for the text of the configuration.
func TestTrialOrdinaryUserHoldsUpNothing(t *testing.T) {
	t.Parallel()
	const secret = "s3cret-word"
	f := fixture.NewBareCluster(t, 3)
	n1, n2, n3 := f.Members()[0], f.Members()[1], f.Members()[2]
	n1.WriteFile(t, harness.ConfigPath, fmt.Sprintf("[[check]]\nname = \"own\"\ncommand = \"true %[1]s\"\n[[alert]]\nname = \"own\"\ncommand = \"true\"\n"+
		"[[address]]\nip = \"%[2]s/24\"\n", secret, harness.SharedAddress))
	n1.Run(t, "chmod", "600", harness.ConfigPath)
	for _, node := range f.Members() {
		lockEverything(t, node)
	}
	token := fixture.FoundCluster(f, n1, fixture.InitLine("web", n1, n2, n3))
	for _, node := range []*lab.Node{n2, n3} {
		f.Expect(node, 0, "cssc join "+n1.Address+" --token "+token)
	}
	f.WaitRoles()

	f.Expect(n3, 0, `umask 077; cssc config show >/run/next; printf '[[check]]\nname = "who"\ncommand = "id -un"\nuser = "root"\n' >>/run/next
		cssc apply --yes /run/next && cssc config rollback --yes && cssc alert test own`)
	for _, node := range f.Members() {
		f.Expect(node, 0, "journalctl -o cat CSSC_BY='uid 0 on n3'", `trial of check who.*user=root target=.*id …`)
	}
	f.Expect(n3, 0, "journalctl -o cat CSSC_BY='uid 0 on n3'", `^test of alert own`)

	for _, node := range f.Members() {
		f.Expect(node, 0, "stat -c %a "+harness.ConfigPath, `^600$`)
		f.Expect(node, 0, "find "+ownPaths+" ! -type l -perm /022 | wc -l", `^0$`)
		f.Expect(node, 0, "ss -xlpH | grep cssc")
		f.Expect(node, 1, "ss -xlpH | grep cssc | grep 'LISTEN.* @'") // the journal's client has an abstract name, but never reads
		f.Expect(node, 0, "for path in $(find "+ownPaths+" -type s); do ! "+harness.AsNobody+"test -w $path || exit 1; done")
		f.Expect(node, 1, harness.AsNobody+"sh -c 'grep -rs -D skip "+secret+" /etc /run /var/lib /tmp /var/tmp; cssc status --json; cssc history --json; "+
			"cssc checks --json; systemctl show \"cssc*\"' 2>&1 | grep "+secret)
	}

	spare := f.Spares(f.WaitRoles())[0]
	spare.Run(t, "systemctl", "stop", "cssc-agent")
	for _, node := range f.Members() {
		lockEverything(t, node)
	}
	f.Expect(spare, 0, "timeout 30 systemctl start cssc-agent")
	before := f.WaitRoles()
	f.Expect(before.Master, 0, "cssc switchover --yes")
	f.Expect(f.WaitRoles().Master, 0, "ip -br address", harness.SharedAddress)
}
