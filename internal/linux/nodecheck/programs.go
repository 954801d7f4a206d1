package nodecheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

func findUser(name string) (*user.User, error) { return config.HealthCheck{User: name}.Account() }

// findSystemUser accepts any name on a machine with a directory of users, such as LDAP, which a program without cgo cannot ask.
func findSystemUser(name string) error {
	text, _ := os.ReadFile("/etc/nsswitch.conf") // without it there are only the files
	isDirectory := func(source string) bool { return !slices.Contains([]string{"files", "systemd", "compat"}, source) }
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if sources, found := strings.CutPrefix(line, "passwd:"); found && slices.ContainsFunc(strings.Fields(sources), isDirectory) {
			return nil
		}
	}
	_, err := findUser(name)

	return err
}

// findProgram also tests whether the user may run the program, if this process is root's. A missing user is a finding of its own.
func findProgram(program, runAs string) error {
	path, err := config.HealthCheck{Command: []string{program}}.Program()
	if err != nil {
		return err
	}
	if account, err := findUser(runAs); err == nil && os.Geteuid() == 0 && !mayRun(account, path) {
		return fmt.Errorf("user %s may not run %s; change the mode of the file or its directories, or set the key user", runAs, path)
	}

	return findInterpreter(path)
}

// findInterpreter tests the first line of a script. The kernel takes a carriage return for a part of the name.
func findInterpreter(script string) error {
	file, err := os.Open(script)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, 256)
	length, _ := file.Read(head) // an empty file has no interpreter
	line, _, _ := strings.Cut(string(head[:length]), "\n")
	words := strings.FieldsFunc(strings.TrimPrefix(line, "#!"), func(c rune) bool { return c == ' ' || c == '\t' })
	if !strings.HasPrefix(line, "#!") || len(words) == 0 {
		return nil
	}
	if _, err := os.Stat(words[0]); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the interpreter %q of %s does not exist; install it, or correct the first line and its ending", words[0], script)
	}

	return nil
}

// mayRun asks the kernel, which knows of access lists and of mounts with noexec.
func mayRun(account *user.User, path string) bool {
	number := func(text string) int {
		id, _ := strconv.Atoi(text) // package user has parsed it

		return id
	}
	groups, _ := account.GroupIds() // as for a check, the user then has fewer rights
	answer := make(chan error)
	go func() {
		runtime.LockOSThread() // never undone, so that the thread ends with its changed identity
		if unix.Setgroups(lists.Map(groups, number)) == nil && unix.Setfsgid(number(account.Gid)) == nil {
			_ = unix.Setfsuid(number(account.Uid)) // if it fails, the answer is that for root
		}
		answer <- unix.Faccessat(unix.AT_FDCWD, path, unix.X_OK, unix.AT_EACCESS)
	}()

	return <-answer == nil
}
