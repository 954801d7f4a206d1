package main

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
)

// requireResult makes one attempt. An empty want means that it must pass.
func requireResult(t *testing.T, check config.HealthCheck, want string) {
	t.Helper()
	if check.Timeout == 0 {
		check.Timeout = time.Minute
	}
	probe := prober{check: check, authorities: &systemAuthorities{}, outputDir: t.TempDir()}
	defer probe.link.close()
	if got := probe.run(t.Context()); (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
		t.Errorf("%+v: got %q, want %q and no password", check, got, want)
	}
}

func answer(w http.ResponseWriter, r *http.Request) {
	switch _, password, _ := r.BasicAuth(); r.URL.Path {
	case "/moved":
		http.Redirect(w, r, "/broken", http.StatusFound)
	case "/broken":
		w.WriteHeader(http.StatusServiceUnavailable)
	case "/hangs":
		<-r.Context().Done()
	case "/endless":
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 1<<16))
		}
	default:
		_, _ = io.WriteString(w, "fine "+password)
	}
}

func TestHTTPAndTCP(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(answer))
	defer server.Close()
	address := server.Listener.Addr().String()
	secret := "http://u:hunter2@" + address + "/?hunter2"
	for _, c := range []struct {
		check config.HealthCheck
		want  string
	}{
		{config.HealthCheck{Target: secret, Body: "fine hunter"}, ""},
		{config.HealthCheck{Target: server.URL, Body: "ready"}, `does not contain "ready"`},
		{config.HealthCheck{Target: server.URL + "/moved"}, ""},
		{config.HealthCheck{Target: server.URL + "/moved", Status: 200}, "HTTP status 302, want 200"},
		{config.HealthCheck{Target: server.URL + "/broken"}, "HTTP status 503"},
		{config.HealthCheck{Target: server.URL + "/broken", Status: 503}, ""},
		{config.HealthCheck{Target: server.URL + "/hangs", Timeout: 50 * time.Millisecond}, "no answer within 50ms"},
		{config.HealthCheck{Target: server.URL + "/endless"}, ""},
		{config.HealthCheck{Target: strings.Replace(secret, "http", "https", 1)}, "HTTP response to HTTPS client"},
	} {
		c.check.Kind = config.CheckHTTP
		requireResult(t, c.check, c.want)
	}
	requireResult(t, config.HealthCheck{Kind: config.CheckTCP, Target: address}, "")
}

// TestRefusedConnection binds a port without listening, so that no other test can get it.
func TestRefusedConnection(t *testing.T) {
	t.Parallel()
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Close(socket) }()
	if err := unix.Bind(socket, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	name, _ := unix.Getsockname(socket)
	bound, _ := name.(*unix.SockaddrInet4)
	address := netip.AddrPortFrom(netip.AddrFrom4(bound.Addr), uint16(bound.Port)).String()
	requireResult(t, config.HealthCheck{Kind: config.CheckTCP, Target: address}, "connection refused")
	requireResult(t, config.HealthCheck{Kind: config.CheckHTTP, Target: "http://u:hunter2@" + address}, "connection refused")
}

func TestHTTPSVerifiesTheCertificate(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(answer))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	requireResult(t, config.HealthCheck{Kind: config.CheckHTTP, Target: server.URL}, "failed to verify certificate")
	requireResult(t, config.HealthCheck{Kind: config.CheckHTTP, Target: server.URL, CAFile: authority}, "")
	requireResult(t, config.HealthCheck{Kind: config.CheckHTTP, Target: server.URL, CAFile: t.TempDir()}, "contains no certificate")
	requireResult(t, config.HealthCheck{Kind: config.CheckHTTP, Target: server.URL, Insecure: true}, "")
}

func TestLinks(t *testing.T) {
	t.Parallel()
	requireResult(t, config.HealthCheck{Kind: config.CheckLink, Target: "lo"}, "")
	requireResult(t, config.HealthCheck{Kind: config.CheckLink, Network: netip.MustParsePrefix("127.0.0.9/8")}, "")
	requireResult(t, config.HealthCheck{Kind: config.CheckLink, Target: "no-such0"}, "interface no-such0 does not exist")
	for flags, want := range map[uint32]string{
		0: "is down", unix.IFF_UP | unix.IFF_RUNNING: "has no carrier", unix.IFF_UP | unix.IFF_LOWER_UP | unix.IFF_DORMANT: "is dormant",
	} {
		if err := linkFault("eth0", flags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("flags %#x: got %v, want %q", flags, err, want)
		}
	}
}

func shellCheck(t *testing.T, script string) config.HealthCheck {
	t.Helper()
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	if self.Uid == "0" {
		self.Username = "nobody"
	}

	return config.HealthCheck{Name: "c", Kind: config.CheckCommand, Command: []string{"sh", "-c", script}, User: self.Username, Timeout: time.Minute}
}

func TestCommands(t *testing.T) {
	t.Setenv("INHERITED", "hunter2")
	for script, want := range map[string]string{
		"echo fine":                            "",
		"sleep 600 &":                          "",
		`test "$CSSC_CHECK $INHERITED" = "c "`: "",
		"echo $0 hunter$((1+1)) >&2; exit 3":   "exit status 3: root can read its output in ",
		"yes":                                  "killed after 1 MiB of output: root can read",
		"kill -9 $$":                           "signal: killed",
	} {
		requireResult(t, shellCheck(t, script), want)
	}
	check := shellCheck(t, "sleep 600")
	check.Timeout = 50 * time.Millisecond
	requireResult(t, check, "killed after the timeout of 50ms")
	check.Command = []string{"/no/such"}
	requireResult(t, check, "command /no/such does not exist")
}

func TestPlainTextIsShort(t *testing.T) {
	t.Parallel()
	if got := plainText("<b>$(a)</b>\033[2J\377\n\n%s"); got != "<b>$(a)</b> [2J? %s" {
		t.Errorf("got %q", got)
	}
	if got := plainText(strings.Repeat("é", 1000)); len(got) > maxOutput || !strings.HasSuffix(got, "é…") {
		t.Errorf("got %d bytes: %q", len(got), got)
	}
}
