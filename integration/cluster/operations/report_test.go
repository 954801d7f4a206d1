//go:build integration

package operations_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// checkReport writes a bundle on the node after the cluster's key was copied into a unit file, a journal and a
// state file, with a password beside it. The bundle must have the expected parts, and neither key nor
// password in any form.
func checkReport(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	key, err := base64.StdEncoding.DecodeString(c.CurrentKey(node))
	if err != nil {
		c.T.Fatal(err)
	}
	harness.NodeOf(c.T, node).InstallUnit("leaky.service", fmt.Sprintf("# %s\n[Service]\nType=oneshot\nRemainAfterExit=yes\nEnvironment=DB_PASSWORD=hunter2\n"+
		"ExecStart=/bin/echo the key is %s or %s, password=hunter2\n[Install]\nWantedBy=cssc-init-4.target\n",
		base64.StdEncoding.EncodeToString(key), base64.StdEncoding.EncodeToString(key), hex.EncodeToString(key)))
	harness.Shell(c.T, node, "systemctl daemon-reload; cssc sync; grep -v '^#' /etc/cssc/keyring | head -n 1 | base64 -d | tee /var/lib/cssc/leak >/var/lib/cssc/log.damaged-1; rm -f /lab/report.tar.gz; journalctl --sync")
	said := node.Run(c.T, "cssc", "report", "--all", "--unit", "leaky.service", "/lab/report.tar.gz")
	c.T.Logf("%s: %s", node.Name, strings.TrimSpace(said))
	harness.Shell(c.T, node, "rm /var/lib/cssc/leak /var/lib/cssc/log.damaged-1; cssc detach leaky.service 2>/dev/null; systemctl disable --now leaky.service 2>/dev/null; rm /etc/systemd/system/leaky.service; systemctl daemon-reload")
	info, err := os.Stat(c.HostPath("report.tar.gz"))
	if err != nil || info.Mode().Perm() != 0o600 {
		c.T.Errorf("the bundle of %s is %v, %v; want only its owner to read it", node.Name, info, err)
	}
	files := unpacked(c, c.HostPath("report.tar.gz"))
	for name, text := range files {
		for _, secret := range [][]byte{
			key, []byte(base64.StdEncoding.EncodeToString(key)), []byte(base64.RawStdEncoding.EncodeToString(key)), []byte(hex.EncodeToString(key)), []byte("hunter2"),
		} {
			if bytes.Contains(text, secret) {
				c.T.Errorf("%s, bundle of %s: the secret %q is in it", name, node.Name, secret)
			}
		}
	}
	for name, want := range map[string]string{
		"status.txt": "cluster lab master=", "status.json": `"term":`, "explain.txt": "node bad=no", "doctor.txt": "quorum verdict=pass", "verify.txt": "ok:",
		"history.json": `"sequence": "init"`, "events.txt": "SequenceStarted", "keys.txt": "KEY\tUSE", "plot.svg": "<svg", "config/cssc.toml": "[cluster]",
		"journal/cssc.txt": "agent started", "journal/leaky.service.txt": "the key is [left out] or [left out], password=[left out]",
		"units/leaky.service.txt": "# [left out]\n", "units/leaky.service.properties.txt": "TimeoutStartUSec=", "units/cssc-agent.service.txt": "cssc-agent",
		"systemd/properties.txt": "Version=", "systemd/jobs.txt": "", "state/log.damaged-1": "[left out]", "files.txt": "/etc/cssc/keyring",
		"system/interfaces.txt": "host0", "system/etc-os-release": "Debian",
	} {
		if !bytes.Contains(files[name], []byte(want)) {
			c.T.Errorf("bundle of %s: %s is %.300q, want %q in it", node.Name, name, files[name], want)
		}
	}
	if _, isTaken := files["state/leak"]; isTaken {
		c.T.Errorf("bundle of %s: it has a file that is not the agent's", node.Name)
	}
	for _, other := range c.Without(node) {
		if text := files["nodes/"+other.Name+"/status.txt"]; !bytes.Contains(text, []byte("source "+other.Name)) {
			c.T.Errorf("bundle of %s: %s tells %q", node.Name, other.Name, text)
		}
	}
	requireCompleteReport(c, node, files)
}

// requireCompleteReport checks in the manifest that only parts are missing that some kernels lack.
func requireCompleteReport(c *harness.Cluster, node *lab.Node, files map[string][]byte) {
	c.T.Helper()
	var manifest struct {
		Parts []struct {
			Name   string `json:"name"`
			Bytes  int    `json:"bytes"`
			Cut    bool   `json:"cut"`
			Hidden int    `json:"hidden"`
			Error  string `json:"error"`
		} `json:"parts"`
	}
	decode(c, string(files["manifest.json"]), &manifest)
	for _, part := range manifest.Parts {
		if (part.Error != "" || part.Cut) && !strings.HasPrefix(part.Name, "system/proc-pressure") {
			c.T.Errorf("bundle of %s: %s has %d bytes, cut %v: %s", node.Name, part.Name, part.Bytes, part.Cut, part.Error)
		}
		if part.Name == "state/log.damaged-1" && part.Hidden != 1 {
			c.T.Errorf("bundle of %s: of %s it is said that %d were left out", node.Name, part.Name, part.Hidden)
		}
	}
}

// unpacked returns the contents of a bundle by name, without the common folder.
func unpacked(c *harness.Cluster, name string) map[string][]byte {
	c.T.Helper()
	file, err := os.Open(name)
	if err != nil {
		c.T.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	packed, err := gzip.NewReader(file)
	if err != nil {
		c.T.Fatal(err)
	}
	files := map[string][]byte{}
	for archive := tar.NewReader(packed); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			c.T.Fatal(err)
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			c.T.Fatal(err)
		}
		_, inside, _ := strings.Cut(path.Clean(header.Name), "/")
		files[inside] = text
	}
}
