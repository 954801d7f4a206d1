package units

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

const standInHeader = madeFromConfig + ": a stand-in replaces keepalived, see cssc-check(8).\n"

// standInUnit takes precedence over the installed file of that name, which makes way for keepalived.
// Its argument is the list of keepalived's units.
const standInUnit = standInHeader + `[Unit]
Description=Dummy process for keepalived, which its scripts may stop
Documentation=man:cssc-check(8)
PartOf=%[1]s
# At shutdown it stops after the agent, so that the node has no fault meanwhile.
Before=%[1]s ` + names.AgentUnit + `
StartLimitIntervalSec=0
CollectMode=inactive-or-failed

[Service]
Type=notify
# keepalived reports a dead real server only once. After a stop, it has to begin anew to find the fault that caused it.
# A script may have killed that process too, so it also starts if a reached level wants it and nobody has stopped it.
ExecStartPre=-sh -c 'test -e ` + names.RunDir + `-stand-in && ! test -e /run/cssc-ipvs.stopped && \
	systemctl -q is-active $$0 $$(systemctl show -P WantedBy $$0) && systemctl --no-block restart $$0' ` + names.IPVSUnit + `
ExecStart=@` + names.ProgramDir + "/" + names.CheckProgram + ` keepalived stand-in
Environment=GOMAXPROCS=1
PIDFile=/run/keepalived.pid
TimeoutStopSec=2s
OOMScoreAdjust=-900
`

// standInDropIn lets a start of keepalived reach only the stand-in.
const standInDropIn = standInHeader + `[Unit]
ConditionPathExists=!/
Wants=` + names.StandInUnit + `
StartLimitIntervalSec=0
`

// standInPlaceholder applies once keepalived is uninstalled, because systemd refuses to stop a unit without a file.
const standInPlaceholder = standInHeader + `[Unit]
Description=Placeholder for keepalived, which is not installed

[Service]
ExecStart=/bin/true
`

// GenerateStandIn renders the files that turn the jobs of keepalived's units into jobs of the stand-in. The keys are paths as in
// [Generated]. late belongs into the directory that installed files override.
func GenerateStandIn(root string, old []string) (files, late map[string]string) {
	// Another generator writes that file for an init script, unless the removal of its package has left it without the right to execute.
	if info, err := os.Stat(filepath.Join(root, "etc/init.d/keepalived")); err != nil || info.Mode()&0o100 == 0 {
		late = map[string]string{names.KeepalivedUnit: standInPlaceholder}
	}
	files = dropIns(old, "zz-cssc-stand-in.conf", standInDropIn)
	files[names.StandInUnit] = fmt.Sprintf(standInUnit, strings.Join(old, " "))

	return files, late
}

// GenerateKeptServices renders a drop-in by which a service that a script has started outlasts the stop of keepalived.
func GenerateKeptServices(old []string) map[string]string {
	const text = "# Made by cssc-generator for the move from keepalived.\n[Service]\nKillMode=process\n"

	return dropIns(old, "zz-cssc-move.conf", text)
}

// GenerateRetirement renders a drop-in by which systemd skips each start of the old tool's units after a move. Unlike a mask, a
// condition fails neither the upgrade of a package nor a playbook.
func GenerateRetirement(old []string) map[string]string {
	const text = "# Made by cssc-generator: the cluster has taken over from this unit, see cssc(1).\n[Unit]\n" +
		"ConditionPathExists=!" + names.StateDir + "/" + names.RetiredName + "\n"

	return dropIns(old, "zz-cssc-retired.conf", text)
}

func dropIns(units []string, name, text string) map[string]string {
	files := map[string]string{}
	for _, unit := range units {
		files[unit+".d/"+name] = text
	}

	return files
}
