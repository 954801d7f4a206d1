package compare

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

const (
	redisUnit   = "redis-server"
	mariaDBUnit = "mariadb"
)

// service is a unit that the cluster runs.
type service struct {
	unit string // without ".service"
	port int
	// path is what a web client gets.
	path string
	// check is "none", "tcp", a path, or "command" for a database's own.
	check                      string
	level                      string
	isOnAll, isOnce, hasClient bool
	// home is 1 for a service of the second group.
	home int
}

func parseService(args []string) (service, error) {
	if len(args) == 0 {
		return service{}, errors.New("the unit is missing")
	}
	v := service{unit: strings.TrimSuffix(args[0], ".service"), path: "/"}
	v.port = map[string]int{"nginx": 80, "haproxy": 8080, redisUnit: 6379, mariaDBUnit: 3306}[v.unit]
	if port, isWeb := strings.CutPrefix(v.unit, "web@"); isWeb {
		v.port, _ = strconv.Atoi(port)
	}
	v.hasClient, v.isOnce = v.port != 0, v.isDatabase()
	for _, arg := range args[1:] {
		switch key, value, _ := strings.Cut(arg, "="); {
		case arg == "role=all" && !v.isDatabase():
			v.isOnAll = true
		case arg == "once" && strings.HasSuffix(v.fullName(), ".service"): // other units have no process to watch
			v.isOnce = true
		case arg == "client=none":
			v.hasClient = false
		case arg == "group="+secondGroup:
			v.home = 1
		case key == "level":
			v.level = value
		case key == "path" && strings.HasPrefix(value, "/"):
			v.path = value
		case arg == "check=none", v.port != 0 && (arg == "check=tcp" || strings.HasPrefix(arg, "check=/")):
			v.check = value
		default:
			return v, fmt.Errorf("%s has no option %s", v.unit, arg)
		}
	}
	switch {
	case v.check != "":
	case v.isDatabase():
		v.check = "command"
	case v.port != 0:
		v.check = v.path
	default:
		v.check = "none"
	}

	return v, nil
}

// isBehind reports whether the addresses that begin on a server lead to the service.
func (v service) isBehind(home int) bool { return v.isOnAll || v.home == home }

func (v service) isDatabase() bool { return v.unit == redisUnit || v.unit == mariaDBUnit }

// id is a name that every manager accepts.
func (v service) id() string { return strings.NewReplacer("@", "-", ".", "-").Replace(v.unit) }

// fullName returns the unit's name with its type.
func (v service) fullName() string {
	if strings.Contains(v.unit, ".") {
		return v.unit
	}

	return v.unit + ".service"
}

func (v service) checkURL() string { return fmt.Sprintf("http://127.0.0.1:%d%s", v.port, v.check) }

// checkCommand returns the check as a command without quotes, or "".
func (v service) checkCommand() string {
	switch {
	case v.check == "none":
		return ""
	case v.check == "tcp":
		return fmt.Sprintf("/usr/local/bin/connects %d", v.port)
	case v.check != "command":
		return "/usr/bin/curl -fsS -o /dev/null -m 1 " + v.checkURL()
	case v.unit == redisUnit:
		return "/usr/bin/redis-cli -e ping"
	}

	return "/usr/bin/mariadb-admin -h 127.0.0.1 --skip-ssl ping"
}
