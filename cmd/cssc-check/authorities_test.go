package main

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

// startSite starts a server that answers with the names that the client has sent. Its certificate is valid for example.com.
func startSite(t *testing.T) (address string, authority []byte) {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, "host=%q sni=%q", r.Host, r.TLS.ServerName)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)

	return server.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

func writeAuthority(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestHostNamesTheSite(t *testing.T) {
	t.Parallel()
	address, authority := startSite(t)
	check := config.HealthCheck{Kind: config.CheckHTTP, Target: address, CAFile: filepath.Join(t.TempDir(), "ca.pem")}
	writeAuthority(t, check.CAFile, authority)
	check.Host, check.Body = "example.com:8443", `host="example.com:8443" sni="example.com"`
	requireResult(t, check, "")
	check.Host, check.Body = "other.test", `host="other.test" sni="other.test"`
	requireResult(t, check, "not other.test")
	requireResult(t, check, "in its key host")
	check.CAFile, check.Insecure = "", true
	requireResult(t, check, "")
}

func TestSystemAuthoritiesAreFollowed(t *testing.T) {
	address, authority := startSite(t)
	bundle, dir := filepath.Join(t.TempDir(), "bundle.pem"), t.TempDir()
	t.Setenv("SSL_CERT_FILE", bundle)
	t.Setenv("SSL_CERT_DIR", dir)
	probe := prober{check: config.HealthCheck{Kind: config.CheckHTTP, Target: address, Timeout: time.Minute}, authorities: &systemAuthorities{}}
	for _, path := range []string{bundle, filepath.Join(dir, "local.pem")} {
		for _, text := range [][]byte{nil, authority, nil} {
			writeAuthority(t, path, text)
			if got := probe.run(t.Context()); text != nil && got != "" || text == nil && !strings.Contains(got, "key ca_file") {
				t.Errorf("with %d bytes in %s: %q", len(text), path, got)
			}
		}
	}
	if before := probe.authorities.current(); probe.authorities.current() != before {
		t.Error("unchanged files were parsed again")
	}
}
