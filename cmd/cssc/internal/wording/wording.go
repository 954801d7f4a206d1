// Package wording rewords the lines of a plan for a terminal and for Cockpit. The agent's own lines stay as they are, because scripts
// read them, and because the agent may be of another release. A line that no rule knows is kept.
package wording

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

const (
	quoted = `"(?:[^"\\]|\\.)*"`
	key    = `(?:[\w-]+|` + quoted + `)`
	units  = `(\S+\.[a-z]+(?:, \S+\.[a-z]+)*)`
)

var (
	sequenceLine = regexp.MustCompile(`^(?:group \S+: )?(init|shut|promote|demote|disqualify|qualify)(?: \(\w+ → \w+\))?$`)
	levelLine    = regexp.MustCompile(`^(group \S+: )?  level (\w+): (.*)$`)
	vacancyLine  = regexp.MustCompile(`^(group \S+: )?(release the role.*?); (no other node can take over now.*)$`)
	ownStep      = regexp.MustCompile(`^(group \S+: )?(cancel|leave|join|start|restart|reboot|halt)([ ;][^(].*)?$`)
	unitsAction  = regexp.MustCompile(`^(start|stop) (?:[\w-]+ \(` + units + `\)|` + units + `)$`)
	callAction   = regexp.MustCompile(`^(call|skip) ([^\s,]+)(.*)$`)
	settingLine  = regexp.MustCompile(`^(?:(address|alert|check|component|group|hook|resource)\.(` + key + `)|([\w-]+))\.(` +
		key + `(?:\.` + key + `)*): (` + quoted + `|[^→]*) → (.*)$`)
)

// Operation rewords the plan of an operation that node carries out.
func Operation(node string, plan []string) []string {
	plan = slices.Clone(plan)
	sequence := ""
	for i, line := range plan {
		if m := vacancyLine.FindStringSubmatch(line); m != nil {
			line = m[1] + m[2]
			plan = append(plan, "warning: "+m[1]+"the service ends, because "+m[3])
		}
		if m := sequenceLine.FindStringSubmatch(line); m != nil {
			sequence = m[1]
			plan[i] = ""
		} else if m := levelLine.FindStringSubmatch(line); m != nil {
			plan[i] = m[1] + node + " " + actions(m[3], sequence+", level "+m[2])
		} else {
			plan[i] = ownStep.ReplaceAllString(line, "${1}"+node+" ${2}s$3")
		}
	}

	return replace(plan,
		regexp.QuoteMeta(node)+` `, "", // nothing is left of a level
		`release the role to (.*)`, node+" hands its role over to $2",
		`release the role(;.*)?`, node+" gives up its role$2",
		`group \S+: mark the node as \w+`, "", // the line of the default group says it
		`mark the node as locked`, node+" takes no role until cssc unlock",
		`mark the node as unlocked`, node+" is unlocked, and may take a role again",
		`poweroff`, node+" powers off",
		`keep the node running without the cluster`, node+" stays up without the cluster",
		`init in the role that the election assigns`, node+" starts the services of the role that it gets",
		`(group \S+: .*): shutdown \(noboot\)(.*)`, "$2: stop the services$3", // a group does not decide how the machine ends
		`(.*): shutdown \(noboot\)(.*)`, "$2: stop the services, and stay up without the cluster$3",
		`(.*): shutdown \(standalone\)(.*)`, "$2: stop the services, and reboot for one boot without the cluster$3",
		`(.*): shutdown \(poweroff\)(.*)`, "$2: stop the services, and power off$3",
		`(.*): shutdown \(([\w-]+)\)(.*)`, "$2: stop the services, and $3$4",
		`(.*); voting until (\S+) has stopped: (.*)`, "$2; $4 will keep voting until $3 has stopped")
}

// actions rewords what happens at one level, such as "stop master-last (db.service); call web".
func actions(text, position string) string {
	var phrases []string
	last := ""
	add := func(verb, object string) {
		if verb == last {
			phrases[len(phrases)-1] += ", " + object
		} else {
			phrases = append(phrases, verb+" "+object)
			last = verb
		}
	}
	for action := range strings.SplitSeq(text, "; ") {
		if action == "call "+names.GroupsComponent { // the groups have lines of their own
			continue
		}
		if m := unitsAction.FindStringSubmatch(action); m != nil {
			for unit := range strings.SplitSeq(m[2]+m[3], ", ") {
				add(unitPhrase(m[1], unit))
			}
		} else if m := callAction.FindStringSubmatch(action); m != nil {
			phrases = append(phrases, m[1]+"s "+m[2]+" ("+position+")"+m[3])
			last = ""
		} else if len(phrases) > 0 { // the rest of a reason
			phrases[len(phrases)-1] += "; " + action
		} else {
			phrases = []string{action}
		}
	}
	if len(phrases) > 1 {
		phrases[len(phrases)-1] = "and " + phrases[len(phrases)-1]
	}

	return strings.Join(phrases, ", ")
}

// unitPhrase says what the start or the stop of a unit means.
func unitPhrase(job, unit string) (verb, object string) {
	name := strings.TrimSuffix(unit, ".service")
	ofAddress := map[string]string{"start": "adds", "stop": "removes"}[job]
	if ip, isAddress := strings.CutPrefix(name, names.AddressPrefix); isAddress {
		return ofAddress, ip
	} else if strings.HasPrefix(name, names.SharedPrefix) {
		return ofAddress, "its virtual IPs"
	}

	return job + "s", strings.Replace(name, names.ResourcePrefix, "the resource ", 1)
}

// Change rewords the plan of a change of the configuration.
func Change(plan []string) []string {
	undisturbed := "no service is interrupted"
	if slices.ContainsFunc(plan, func(line string) bool { return strings.HasSuffix(line, "(shutdown --noboot)") }) {
		undisturbed += " on $2"
	}
	checkUnit := regexp.MustCompile(`(?m)^check\."?([\w.-]+)"?\.unit: .* → "(\S+)"$`)
	for _, m := range checkUnit.FindAllStringSubmatch(strings.Join(plan, "\n"), -1) {
		if slices.ContainsFunc(plan, func(line string) bool { return strings.Contains(" "+line, " "+m[2]+" starts on ") }) {
			plan = replace(plan, "warning: check "+regexp.QuoteMeta(m[1])+" was not tried: it would run on no reachable node now",
				"check "+m[1]+" begins when "+m[2]+" has started")
		}
	}

	return replace(settings(plan),
		`(\S+(?:, \S+)*): check the file, put it in force, and keep services and roles`, undisturbed,
		`\S+(?:, \S+)*: check the file and put it in force`, "",
		`(.*: stops its services in order and leaves) \(shutdown --noboot\)`, "$2 the cluster",
		`service (\S+) is added: (.*)`, "add the service $2, which $3",
		`service (\S+) is stopped`, "stop the service $2",
		`service (\S+) is started`, "start the service $2",
		`service (\S+): (.*) → (.*)`, "run the service $2 on $4, instead of $3",
		`(service|node|group|witness|fence device) (\S+) is added(.*)`, "add the $2 $3$4",
		`(service|node|group|witness|fence device) (\S+) is removed`, "remove the $2 $3",
		`(?:node|witness) (\S+): (address|more_addresses) (.*) → (.*)`, "change the $3 of $2 from $4 to $5",
		`node (\S+): (.*) → (.*)`, "afterwards, $2 $4",
		`order of preference: (.*) → (.*)`, "change the order of preference from $2 to $3",
		`the votes follow one by one, as the nodes answer: (.*) → (.*)`, "change the voters from $2 to $3, one by one as the nodes answer")
}

// settings rewords the lines "KEY: OLD → NEW". An entry that gets or loses the key that names it is added or removed as a whole.
func settings(plan []string) (plain []string) {
	const unset = "default"
	gain := map[string]int{}
	for _, line := range plan {
		if m := settingLine.FindStringSubmatch(line); m != nil && m[1] != "" && isName(m[4]) {
			gain[m[1]+" "+m[2]] += map[string]int{m[5]: 1, m[6]: -1}[unset]
		}
	}
	for _, line := range plan {
		m := settingLine.FindStringSubmatch(line)
		if m == nil {
			plain = append(plain, line)

			continue
		}
		entry := m[1] + " " + m[2]
		name := m[2]
		from := m[5]
		to := m[6]
		if text, err := strconv.Unquote(name); err == nil {
			name = text
		}
		what := map[bool]string{true: m[3] + "." + m[4], false: m[4] + " of the " + m[1] + " " + name}[m[1] == ""]
		switch {
		case slices.Contains(plan, entry+" is removed"): // a group has a line of its own
		case gain[entry] < 0 && m[1] == "address":
			plain = lists.AppendNew(plain, "remove the address "+strings.Split(name, "/")[0])
		case gain[entry] < 0:
			plain = lists.AppendNew(plain, "remove the "+m[1]+" "+name)
		case gain[entry] > 0:
			plain = lists.AppendNew(plain, "add the "+m[1]+" "+name)
			if !isName(m[4]) {
				plain = append(plain, "  "+m[4]+" = "+to)
			}
		case from == unset:
			plain = append(plain, "set "+what+" to "+to)
		case to == unset:
			plain = append(plain, "reset "+what+" from "+from+" to its default")
		default:
			plain = append(plain, "change "+what+" from "+from+" to "+to)
		}
	}

	return plain
}

func isName(key string) bool { return key == "name" || key == "ip" || key == "ips" }

// replace applies pairs of a pattern and a template in their order, and drops the lines that become empty. A pattern covers a whole line,
// after the name of a group if it has one. That name is $1, and stays in front.
func replace(plan []string, pairs ...string) []string {
	for pair := range slices.Chunk(pairs, 2) {
		pattern := regexp.MustCompile(`^(group \S+: )??(?:` + pair[0] + `)$`)
		template := pair[1]
		if template != "" {
			template = "${1}" + template
		}
		plan = lists.Map(plan, func(line string) string { return pattern.ReplaceAllString(line, template) })
	}

	return lists.Except(plan, "")
}
