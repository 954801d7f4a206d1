package cli

import (
	"testing"
)

func TestTextWrapsButCommandsDoNot(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text          string
		indent, width int
		want          string
	}{
		{"one two three", 0, 0, "one two three"},
		{"one two three", 8, 8, "one two three"},
		{"one  two", 2, 10, "one  two"},
		{"one two three", 0, 7, "one two\nthree"},
		{"one two three", 2, 8, "one\n  two\n  three"},
		{"één → twee drie", 0, 10, "één → twee\ndrie"},
		{"see /a/very/long/path now", 0, 8, "see\n/a/very/long/path\nnow"},
		{"a  b\none two three", 0, 7, "a  b\none two\nthree"},
		{"to start it: cssc service start web", 2, 20, "to start it:\n  cssc service start web"},
		{"run: systemctl start a; or else wait a bit", 0, 16, "run:\nsystemctl start a;\nor else wait a\nbit"},
		{"why: journalctl -u 'a  b'", 0, 10, "why:\njournalctl -u 'a  b'"},
		{"cssc service add web --check http://localhost/", 2, 30, "cssc service add web --check http://localhost/"},
		{"systemctl restart cssc-agent.service; then wait", 2, 30, "systemctl restart cssc-agent.service;\n  then wait"},
		{"sudo cssc service restart postgresql", 2, 30, "sudo cssc service restart postgresql"},
		{"run it as root: sudo cssc service restart web", 2, 30, "run it as root:\n  sudo cssc service restart web"},
		{"or else try sudo cssc service restart web", 2, 30, "or else try\n  sudo cssc service restart web"},
		{"cssc log: the limit must not be negative", 2, 30, "cssc log: the limit must not\n  be negative"},
		{"note: the cssc agent waits", 0, 14, "note: the cssc\nagent waits"},
	} {
		if got := Wrapped(c.text, c.indent, c.width); got != c.want {
			t.Errorf("%q after %d of %d columns: got %q, want %q", c.text, c.indent, c.width, got, c.want)
		}
	}
}
