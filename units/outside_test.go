package units

import (
	"strings"
	"testing"
)

// TestOutsideCommandsAreReported checks which commands of a service of the master start something that does not stop
// with the service, and that a slice of the master settles it.
func TestOutsideCommandsAreReported(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"/usr/bin/docker run --rm shop":                     "docker run",
		"docker --host=unix:///run/d.sock start shop":       "docker --host=unix:///run/d.sock start",
		"/bin/sh -c 'exec docker compose up'":               "docker compose",
		"/usr/bin/podman run --cgroup-parent=a.slice shop":  "podman run",
		"/usr/bin/podman run --cgroups=split shop":          "",
		"-/usr/bin/virsh start shop":                        "virsh start",
		"/usr/bin/systemd-run --scope /usr/bin/shop":        "systemd-run",
		"/usr/bin/docker-proxy run":                         "",
		"/usr/bin/shop --engine docker":                     "",
		"cssc run-callback promote:0 -- docker start shop":  "",
		"/usr/local/bin/wrap":                               "docker run",
		"/usr/local/bin/plain":                              "",
		"/usr/lib/shop/start":                               "",
		"/usr/bin/incus start shop":                         "incus start",
		"/usr/bin/systemd-nspawn --keep-unit --machine=old": "",
	} {
		files := map[string]string{
			"db.service":           "[Service]\nExecStart=" + command + "\n",
			"/usr/local/bin/wrap":  "#!/bin/sh\ndocker rm -f shop\nexec docker \\\n run shop\n",
			"/usr/local/bin/plain": "#!/bin/sh\n# no more docker run here\nexec shop\n",
			"/etc/systemd/system/cssc-master-1.target.wants/db.service": "-> x",
		}
		if got := outsideText(t, files); (got == "") != (want == "") || !strings.Contains(got, `what "`+want) && want != "" {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
		files["shop.slice"] = ""
		files["/etc/systemd/system/cssc-master-0.target.wants/shop.slice"] = "-> x"
		if got := outsideText(t, files); got != "" {
			t.Errorf("%s, with a slice of the master: got %q", command, got)
		}
		files["shop.service"] = "[Service]\nExecStart=docker compose up\n"
		files["/etc/systemd/system/cssc-master-1.target.wants/shop.service"] = "-> x"
		if got := outsideText(t, files); (got == "") != (want == "") {
			t.Errorf("%s, with the slice of another stack: got %q, want %q", command, got, want)
		}
	}
}

func outsideText(t *testing.T, files map[string]string) string {
	t.Helper()
	for _, finding := range (Listed{}).CheckGraph(writeTree(t, files), defaultLevelRanges()) {
		if finding.Kind == FindingOutside {
			return finding.Text
		}
	}

	return ""
}
