package history

import (
	"math/rand/v2"
	"slices"
)

// Exporter is a service of the master with on_failure = "continue". It has no client. Its setting is its role.
const Exporter = "stats"

// HasSharedDisk reports whether the resource is a disk that all nodes see, and that does not protect itself.
func (s Settings) HasSharedDisk() bool { return s.Has("shared") && s["resource"] == "yes" }

// addData continues a [[service]]. The setting data names the service whose files may be lost.
func (d *document) addData(service string) {
	if d.settings["data"] == service {
		d.add(`data = "disposable"`)
	}
}

func (d *document) addOptional() {
	if d.settings.Has(Exporter) {
		d.add("[[service]]\nunit = %q\nrole = %q", Exporter, d.settings[Exporter])
		d.addData(Exporter)
		d.add("[[component]]\nname = \"%s.service\"\non_failure = \"continue\"", Exporter)
	}
}

// fileKinds are the steps that concern the files of a service. The percentage is that of the histories with the setting files.
func fileKinds(service string) []kind {
	unit := " unit=" + service

	return []kind{
		{"write", 30, "master" + unit + " once|always|at-stop"},
		{"kill-checker", 40, "master|master|all"},
		{"blind-checker", 20, "master|master|all" + lasting},
		{"restart-agent", 30, "master|all"},
		{"switchover", 60, anyNode},
		{"power-cut", 40, "master" + lasting},
		{"service-restart", 15, anyNode + unit + " on=master"},
		{"apply", 35, anyNode + " data=" + service + "|data=" + service + "|data=|" + service + "=all|" + service + "=|" + service + "=master"},
		{"insync-delete", 15, "master" + unit},
	}
}

// withFiles lets a service of the master write local files in some clusters. It has dice of its own.
func withFiles(h History, seed uint64) History {
	const (
		soon    = "0s|10ms|40ms|300ms|2s|5s"
		restart = " restart-agent|kill-agent|kill-checker|- master;"
		leave   = " switchover|switchover|os-reboot|lock|shutdown|power-cut|power-cut|isolate|stop-agent master;"
	)
	d := dice{Rand: rand.New(rand.NewPCG(seed, 11)), focus: "none"}
	if !d.chance(12) || h.Settings.Has("old_tool") {
		return h
	}
	service := d.pick("web|web|" + Exporter)
	unit := " unit=" + service
	write := "0s settle; 0s write master" + unit + " once|always|at-stop;"
	lift := " apply master data=" + service + "|" + service + "=all|" + service + "=;"
	all := []string{
		write + soon + restart + "12s" + leave,
		write + soon + leave + soon + restart,
		write + "12s" + lift + soon + restart + "1s|15s" + leave,
		write + "12s insync-delete master" + unit + ";" + soon + restart + "1s|15s" + leave,
		write + "0s slow-save master" + unit + " takes=3s|takes=15s; 1s" + leave + soon + restart,
		write + "12s fail|crash|stop-unit master" + unit + ";",
		write + "12s" + leave + "20s heal; 20s" + leave,
		"0s settle; 0s" + restart + soon + leave,
	}
	settings := "files=yes " + service + "=master"
	if d.chance(20) && !h.Settings.Has("cssc_witness") {
		settings += " " + available
	}
	h = d.insertEpisode(h, episode{settings, all[d.IntN(len(all))] + "20s settle"})
	for _, k := range fileKinds(service) {
		if d.chance(k.percent) {
			h.Steps = d.mix(h.Steps, d.step(k, h.Settings))
		}
	}

	return h
}

// withSharedDisk gives some clusters a shared disk without the key require_stopped, at first or by an apply. It has dice of its own.
func withSharedDisk(h History, seed uint64) History {
	const upset = " isolate|isolate|freeze|stop-agent|hang-agent|power-cut|switchover|os-reboot master for=25s|for=70s;"
	d := dice{Rand: rand.New(rand.NewPCG(seed, 12)), focus: "none"}
	if !d.chance(8) || h.Settings.Has("available") || h.Settings.Has("old_tool") {
		return h
	}
	all := []episode{
		{"resource=yes", "0s settle; 0s stuck|- master unit=fs; 1s" + upset},
		{"resource=yes", "0s settle; 0s restart-agent|kill-agent master|all; 0s|300ms|3s" + upset},
		{"resource=yes", "0s settle; 0s switchover master; 10ms|100ms|1s|20s" + upset},
		{"resource=", "0s settle; 0s apply master resource=yes; 100ms|300ms|1s|10s" + upset},
		{"resource=yes", "0s settle; 0s stuck|- master unit=fs; 0s apply master resource=; 100ms|1s" + upset},
	}
	e := all[d.IntN(len(all))]

	return d.insertEpisode(h, episode{e.settings + " shared=yes require_stopped=", e.steps + "30s settle"})
}

// withRotations lets most removals of a node rotate the keys, as cssc does without --keep-keys. It has dice of its own.
func withRotations(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 13)), focus: "none"}
	if d.chance(4) && !h.Settings.Has("available") && !h.Settings.Has("cssc_witness") {
		h = d.insertEpisode(h, episode{
			"keyring=yes nodes=n1,n2,n3|nodes=n1,n2,n3,n4|nodes=n1,n2,n3,n4,n5 no_vote=",
			"0s settle; 0s power-cut|shutdown n3 noboot; 3s power-cut|isolate|- vice for=25s|for=70s; 8s node-remove master node=n3;" +
				"0s|100ms|1s|2500ms|5s power-cut|kill-agent|switchover|- master for=8s; 30s settle",
		})
	}
	for i, step := range h.Steps {
		if step.Kind == "node-remove" && h.Settings.Has("keyring") && d.chance(80) {
			h.Steps[i].Words = slices.Concat(step.Words, []string{"rotate"})
		}
	}

	return h
}
