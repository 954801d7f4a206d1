package main

import (
	"fmt"
	"strings"
)

const (
	// The units are benchLevels × benchWidth on levels 0…benchLevels-1; the other levels are empty.
	benchLevels = 10
	benchWidth  = 10
	// allLevels is the number of levels of init: 0…98, then last.
	allLevels = 100
)

// benchConfig has a hundred init levels. Each benchmark fills some of them.
const benchConfig = `[sequence.init]
levels = 98
timeout = "60s"
`

// benchPolicy allows the references to communicate on the system bus.
const benchPolicy = `<busconfig><policy user="root"><allow send_interface="org.cssc.Bench"/></policy></busconfig>
`

// benchUnits returns the files of the node: the same oneshots once for the agent ("ours", which the program
// enables for its trial) and once for systemd alone.
func benchUnits() map[string]string {
	const folder = "/etc/systemd/system/"
	files := map[string]string{}
	var targets []string
	for level := range benchLevels {
		var names []string
		for i := range benchWidth {
			name := fmt.Sprintf("alone-%d-%d.service", level, i)
			names = append(names, name)
			files[folder+name] = oneshot(fmt.Sprintf("alone-%d.target", level))
			files[folder+oursUnit(level, i)] = oneshot(fmt.Sprintf("cssc-init-%d.target", level))
		}
		files[folder+fmt.Sprintf("alone-%d.target", level)] = aloneTarget(level, names)
		targets = append(targets, fmt.Sprintf("alone-%d.target", level))
	}
	files[folder+aloneAll] = "[Unit]\nWants=" + strings.Join(targets, " ") + "\n"

	return files
}

func oursUnit(level, i int) string { return fmt.Sprintf("ours-%d-%d.service", level, i) }

func allOurs() (all []string) {
	for level := range benchLevels {
		for i := range benchWidth {
			all = append(all, oursUnit(level, i))
		}
	}

	return all
}

func oneshot(target string) string {
	// Trials follow each other faster than systemd's start limit allows.
	return "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/true\n" +
		"[Install]\nWantedBy=" + target + "\n"
}

// aloneAll starts all levels of the reference.
const aloneAll = "alone-all.target"

// aloneTarget returns a level that systemd runs alone. It wants its members, and those of the next level wait for it, as
// in the targets of cssc-generator.
func aloneTarget(level int, members []string) string {
	text := "[Unit]\nWants=" + strings.Join(members, " ") + "\n"
	if level > 0 {
		text += fmt.Sprintf("After=alone-%d.target\n", level-1)
	}
	if level+1 < benchLevels {
		var next []string
		for i := range benchWidth {
			next = append(next, fmt.Sprintf("alone-%d-%d.service", level+1, i))
		}
		text += "Before=" + strings.Join(next, " ") + "\n"
	}

	return text
}
