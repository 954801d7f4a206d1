package shell_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/shell"
)

func TestShellReadsTheWordsBack(t *testing.T) {
	t.Parallel()
	words := []string{"", `srv-my\x2ddata.mount`, "[2001:db8::1]:7946", "it's", "a  b", "~", "#", "$HOME", "*", "{a,b}", "größe"}
	for c := rune(1); c < 128; c++ {
		words = append(words, "a"+string(c)+"b")
	}
	command := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\0' `+shell.Quote(words...))
	command.Dir = t.TempDir()
	if got, err := command.Output(); err != nil || string(got) != strings.Join(words, "\x00")+"\x00" {
		t.Errorf("got %q, %v; want %q", got, err, words)
	}
}

func TestPlainWordsStayPlain(t *testing.T) {
	t.Parallel()
	const command = "cssc attach web@a-1.service n4=192.0.2.4:7946,198.51.100.4 /etc/cssc/cssc.toml"
	if got := shell.Quote(strings.Fields(command)...); got != command {
		t.Errorf("got %s, want %s", got, command)
	}
}
