package resource

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Root is the directory of OCF on all distributions.
const Root = "/usr/lib/ocf"

// Agent is an installed resource agent.
type Agent struct {
	// Name is its full name, such as "ocf:heartbeat:Filesystem".
	Name string
	root string
	// provider and kind are the last two parts of the name.
	provider, kind string
}

// Find returns the agent with a name that package config has accepted. The error says what to install or to correct.
func Find(root, name string) (Agent, error) {
	parts := strings.Split(name, ":")
	if len(parts) != 3 {
		return Agent{}, fmt.Errorf("%q is not the name of a resource agent", name)
	}
	a := Agent{Name: name, root: root, provider: parts[1], kind: parts[2]}
	info, err := os.Stat(a.path())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return a, fmt.Errorf("agent %s is not installed, there is no %s; %s", name, a.path(), a.advice())
	case err != nil:
		return a, fmt.Errorf("agent %s: %w", name, err)
	case !info.Mode().IsRegular() || info.Mode()&0o111 == 0:
		return a, fmt.Errorf("agent %s: %s is not executable; reinstall its package", name, a.path())
	}

	return a, nil
}

func (a Agent) path() string { return filepath.Join(a.root, "resource.d", a.provider, a.kind) }

// script returns the code of the agent without comment lines, or "" if it cannot be read.
func (a Agent) script() string {
	file, err := os.Open(a.path())
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	text, _ := io.ReadAll(io.LimitReader(file, maxOutput)) // a part is enough for warnings

	return regexp.MustCompile(`(?m)^[ \t]*#.*$`).ReplaceAllString(string(text), "")
}

// advice names an installed agent with a similar name, or the package to install.
func (a Agent) advice() string {
	files, _ := filepath.Glob(filepath.Join(a.root, "resource.d", "*", "*"))
	installed := lists.Map(files, func(file string) string {
		return "ocf:" + filepath.Base(filepath.Dir(file)) + ":" + filepath.Base(file)
	})
	same := slices.IndexFunc(installed, func(name string) bool { return strings.EqualFold(name[strings.LastIndexByte(name, ':')+1:], a.kind) })
	if same >= 0 {
		return fmt.Sprintf("did you mean %q?", installed[same])
	}
	if near := config.Closest(a.Name, installed); near != "" && near[strings.LastIndexByte(near, ':')+1:] != "" {
		return fmt.Sprintf("did you mean %q? Otherwise install the package that has it", near)
	}
	if a.provider == "heartbeat" {
		return "install the package resource-agents on every node that can have the role"
	}

	return "install the package that has it on every node that can have the role"
}
