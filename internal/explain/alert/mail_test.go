package alert

import (
	"io"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// runMail runs the example with a sendmail and a mailq that are shell scripts.
func runMail(t *testing.T, sendmail, mailq string, notice Notice) (output string, err error) {
	t.Helper()
	dir := t.TempDir()
	for name, script := range map[string]string{"sendmail": sendmail, "mailq": mailq} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	status := &levels.Status{Node: "n2", Cluster: "shop", Master: "n2", MasterReady: true}
	command := exec.CommandContext(t.Context(), "../../../contrib/examples/alerts/cssc-mail", "ops@example.org", "root")
	command.Env = append(notice.Environment("mail", status), "PATH="+dir+":/usr/bin:/bin")
	text, err := command.Output()

	return string(text), err
}

func TestMailExampleKeepsTextAsText(t *testing.T) {
	const text = "web said: $(id) `id` $HOME %s \\n \"é\"\r\nBcc: other@example.org"
	output, err := runMail(t, `echo "X-Arguments: $*"; cat`, "echo Mail queue is empty", Notice{
		Event: ProblemBegan, Time: time.Unix(0, 0), Text: text, Node: "n2", Kind: levels.ProblemHeld, Severity: levels.SeverityError,
		Missed: Missed{Count: 1, Lines: []string{"an earlier event"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	message, err := mail.ReadMessage(strings.NewReader(output))
	if err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	for name, want := range map[string]string{
		"X-Arguments": "-oi -odi -- ops@example.org root", "To": "ops@example.org, root", "Bcc": "",
		"Subject": "[shop] problem-began: web said: $(id) `id` $HOME %s \\n \"??\"  Bcc: other@example.org",
	} {
		if got := message.Header.Get(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	body, _ := io.ReadAll(message.Body)
	for _, want := range []string{strings.ReplaceAll(text, "\r\n", "  "), "held (error) on n2", "1970-01-01T00:00:00Z", "an earlier event", "n2 is master"} {
		if !strings.Contains(string(body), want) {
			t.Errorf("the body lacks %q:\n%s", want, body)
		}
	}
}

func TestMailExampleFailsWithSendmail(t *testing.T) {
	if _, err := runMail(t, "cat >/dev/null; exit 75", "exit 127", Notice{Event: Test}); err == nil || err.Error() != "exit status 75" {
		t.Errorf("got %v, want the exit status of sendmail", err)
	}
}

func TestMailExampleFailsWhilePostfixIsStopped(t *testing.T) {
	const mailq = "echo 'postqueue: fatal: Queue report unavailable - mail system is down' >&2; exit 69"
	if output, err := runMail(t, "cat", mailq, Notice{Event: Test}); err == nil || output != "" {
		t.Errorf("got %v and the mail %q, want an error and no mail", err, output)
	}
}
