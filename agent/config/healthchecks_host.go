package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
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
