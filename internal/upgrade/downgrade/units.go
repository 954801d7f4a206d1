package downgrade

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// Units names the administrator's unit files and drop-ins in a directory with which a unit would not start under the release.
func Units(dir string, release Release) (found []string) {
	services, _ := filepath.Glob(filepath.Join(dir, "*.service")) // the patterns are valid
	dropIns, _ := filepath.Glob(filepath.Join(dir, "*.d", "*.conf"))
	for _, path := range append(services, dropIns...) {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, _ := os.ReadFile(path)
		if why := unitObstacle(path, text, release); why != "" {
			found = append(found, path+" "+why+"; change or remove it")
		}
	}

	return found
}

func unitObstacle(path string, text []byte, release Release) string {
	has := func(line string) bool { return regexp.MustCompile(`(?m)^\s*(` + line + `)`).Match(text) }
	hasValue := func(key string, matches func(string) bool) bool {
		return slices.ContainsFunc(regexp.MustCompile(`(?m)^\s*`+key+`\s*=.*`).FindAllString(string(text), -1), matches)
	}
	isCopy, isDropIn := addressunit.IsUnitFile(filepath.Base(path)), addressunit.IsDropInDir(filepath.Base(filepath.Dir(path)))
	needsOneshot := has(`Type\s*=\s*oneshot`) || hasValue(`ExecStart`, addressunit.HasStartOption)
	needsProcess := has(`ExecStart\s*=\s*$`) && !needsOneshot || hasValue(`Exec\w+`, addressunit.NamesMainProcess) ||
		has(`Type\s*=\s*(simple|exec|forking|notify|idle)|Restart\s*=\s*(always|on-success)|`+
			`RemainAfterExit\s*=\s*(no|false|off|0)|WatchdogSec\s*=`)
	switch {
	case release.lacks(V03) && has(`EnvironmentFile\s*=.*/run/cssc/role\.env`):
		return "reads /run/cssc/role.env, which that version does not write"
	case release.lacks(V03) && (isDropIn || isCopy) && needsOneshot:
		return "is written for a oneshot service, which the unit of an address is not in that version"
	case release == V03 && isDropIn && needsProcess:
		return "is written for a running process, but the unit of an address is a oneshot service in that version"
	default:
		return ""
	}
}
