package advice

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// groupCommands would reach another group without --group. A service's name implies its group, and failover --fenced, unlock and
// voter reset apply to all.
const groupCommands = "address add,attach,blame,checkpoint delete,checkpoint get,checkpoint list,drill,events,explain,failover,history," +
	"insync add,insync delete,insync list,insync remove,members,merge,node list,operations,pause,plot,registrations,resume," +
	"sequence abort,sequence retry,sequence skip,service add,status,switchover,sync"

// InGroup adds --group to the commands in a text that need it, and to those in more. It leaves a command that has the flag, and any
// text of the default group. It also names the unit of the group's own hooks.
func InGroup(group, text string, more ...string) string {
	if group == "" {
		return text
	}
	text = strings.ReplaceAll(text, names.HooksUnit, names.UnitOf(group, names.HooksUnit))
	parts := strings.Split(text, "cssc ")
	commands := slices.Concat(strings.Split(groupCommands, ","), more)
	for i, part := range parts[1:] {
		clause := part[:strings.IndexAny(part+";", ";\"\n")]
		for _, command := range commands {
			rest, isMatch := strings.CutPrefix(part, command)
			switch {
			case !isMatch, rest != "" && rest[0] >= 'a' && rest[0] <= 'z', strings.Contains(clause, "--group"):
			case command != "failover" || strings.Contains(clause, "--accept-data-loss") || strings.Contains(clause, "--last-resort"):
				parts[i+1] = command + " --group " + group + rest
			}
		}
	}

	return strings.Join(parts, "cssc ")
}
