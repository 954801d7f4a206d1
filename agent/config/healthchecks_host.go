package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/shell"
)

// CheckPath is the search path for the commands of checks.
const CheckPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Program returns the path of the command's program on this node.
func (c HealthCheck) Program() (string, error) {
	name := c.Command[0]
	if filepath.IsAbs(name) {
		return name, checkProgram(name)
	}
	for dir := range strings.SplitSeq(CheckPath, ":") {
		if path := filepath.Join(dir, name); checkProgram(path) == nil {
			return path, nil
		}
	}

	return "", fmt.Errorf("command %s is not found in %s; install it on this node", name, CheckPath)
}

func checkProgram(path string) error {
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("command %s does not exist; install it on this node", path)
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("command %s is not a file", path)
	case info.Mode().Perm()&0o111 == 0:
		return fmt.Errorf("command %s is not executable; run: chmod +x %s", path, shell.Quote(path))
	default:
		return nil
	}
}

// Account returns the user of the command on this node.
func (c HealthCheck) Account() (*user.User, error) {
	account, err := user.Lookup(c.User)
	if _, isUnknown := errors.AsType[user.UnknownUserError](err); !isUnknown {
		return account, err
	}
	if c.User == defaultCheck(CheckCommand).User { // systemd provides it without an entry
		return &user.User{Username: c.User, Uid: "65534", Gid: "65534", HomeDir: "/"}, nil
	}

	return nil, fmt.Errorf("user %s is not in /etc/passwd; create it on this node, or correct the key user", c.User)
}

// VerifyChecks returns a problem for each check that cannot pass on this node, which has these interfaces. It runs no check.
//
// Deprecated: cssc verify checks the names of all entries in another way. Call [HealthCheck.Program] and [HealthCheck.Account].
func VerifyChecks(c Config, all []Interface) []Problem {
	var problems []Problem
	add := func(check HealthCheck, err error) {
		if err != nil && !errors.Is(err, fs.ErrPermission) { // the checker is root
			problems = append(problems, Problem{Key: "check", Text: fmt.Sprintf("%s cannot pass on this node: %v", check.Name, err)})
		}
	}
	for _, check := range c.Checks {
		switch {
		case !c.Levels.Eligible:
		case check.Kind == CheckCommand:
			_, err := check.Program()
			add(check, err)
			_, err = check.Account()
			add(check, err)
		case check.Kind == CheckLink && !slices.ContainsFunc(all, func(one Interface) bool { return one.Name == check.Target }):
			add(check, fmt.Errorf("interface %s does not exist", check.Target))
		case check.CAFile != "":
			_, err := os.Stat(check.CAFile)
			add(check, err)
		}
	}

	return problems
}
