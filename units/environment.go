package units

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

// roleEnvironment is outside of roleFolder, where any file satisfies the condition of a unit of two roles.
const roleEnvironment = "role.env"

// SetEnvironment replaces the file from which units read their role. It does not write an unchanged file, and never syncs.
// After an error the file is gone, so that no unit starts with outdated values.
func (r RoleFiles) SetEnvironment(environment []string) error {
	path := filepath.Join(r.dir(), roleEnvironment)
	text := environmentText(environment)
	if old, err := os.ReadFile(path); err == nil && string(old) == text {
		return nil
	}
	err := atomicfile.Write(path, []byte(text), atomicfile.Options{Mode: 0o644, IgnoreUmask: true})
	if err == nil {
		return nil
	}
	if removeIfPresent(path) != nil {
		return fmt.Errorf("write %s: %w; units read outdated values from it", path, err)
	}

	return fmt.Errorf("write %s: %w; units that need it cannot start", path, err)
}

// environmentText formats variables for EnvironmentFile=. A shell can read the text too, and expands nothing in it.
func environmentText(environment []string) string {
	var text strings.Builder
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", "$", `\$`).Replace
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		text.WriteString(name + `="` + escape(strings.ToValidUTF8(value, "\uFFFD")) + "\"\n")
	}

	return text.String()
}
