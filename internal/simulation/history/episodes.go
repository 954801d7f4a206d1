package history

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Adapter is the component that the setting adapter makes required, like that of a replicated disk.
const Adapter = "adapter"

func (d *document) addAdapter() {
	d.addSet("adapter", "[[component]]\nname = \""+Adapter+"\"\nrequired = [\"init:0\", \"promote:0\"]")
}

// withEpisodes inserts series of steps that single draws would almost never produce.
func withEpisodes(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 3)), focus: "none"}
	if d.chance(8) {
		h.Settings = h.Settings.With("adapter=yes")
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.bootWithoutAdapter(h.Settings)...)
	}
	if d.chance(15) && h.Settings.Has("db") {
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.partialReturn(h.Settings)...)
	}
	if all := episodes(); d.chance(75) {
		h = d.insertEpisode(h, all[d.IntN(len(all))])
	}
	if d.chance(10) {
		stop := kind{name: "stop-unit", pattern: nodeOrAll + " SERVICE" + lasting}
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.step(stop, h.Settings))
	}
	if d.chance(6) {
		h.Steps = slices.Insert(h.Steps, 0, d.step(kind{name: "slow-save", pattern: "master|all SERVICE takes=15s|takes=200s"}, h.Settings))
	}
	if d.chance(6) {
		upgrade := kind{name: "upgrade-unit", pattern: nodeOrAll + " SERVICE for=3s|for=25s|for=70s -|disabled"}
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.step(upgrade, h.Settings))
	}
	if d.chance(3) {
		h.Steps = slices.Insert(h.Steps, 0, d.step(kind{name: "slow-start", pattern: "all SERVICE takes=130s"}, h.Settings))
	}
	if d.chance(4) {
		h = d.insertEpisode(h, episode{"", "0s settle; 0s back-up all; 1s apply|-|- master dns=master|dns=all|hook=yes;" +
			"3s switchover|os-reboot|-|- master; 1s|25s|25s restore master|master|master|vice|all -|snapshot; 10s settle"})
	}

	return h
}

// episode is a series of steps in which faults and commands meet.
type episode struct {
	// settings are changes of the settings. Each word is a list of alternatives.
	settings string
	// steps are separated by ";". Each has its delay, its kind and its pattern. A kind can be a list of alternatives, and "-" is no step.
	steps string
}

// Parts of the episodes.
const (
	available = "available=yes nodes=n1,n2 address=yes two_node= witness= no_vote= resource= db= require_stopped= checkpoints= "
	strict    = "available= blind= "
	three     = strict + "nodes=n1,n2,n3|nodes=n1,n2,n3|nodes=n1,n2,n3,n4,n5 no_vote= "
	fencing   = strict + "nodes=n1,n2 two_node=fence witness= no_vote= "
	plain     = "on_member_failure= failback= stopped= "

	lose       = " power-cut|power-cut|isolate|unplug "
	forAWhile  = " for=3s|for=8s|for=25s;"
	pausing    = "0s settle; 0s pause master|vice for=2h|for=2h|for=30s;"
	changing   = " apply master dns=master|dns=all|web_check=yes|flap_limit=1|lease=3s|hook=yes;"
	handOver   = " switchover|os-reboot|lock master;"
	comingBack = "0s settle; 0s boot all; 0s settle"
)

func episodes() []episode {
	return []episode{
		{plain, pausing + "2s|5s crash|fail|hang master|master|vice|all UNIT; 20s settle; 0s resume|- master"},
		{plain + "web_check=yes node_check=major", pausing + "2s no-carrier|check-fails master; 25s resume|- master"},
		{three, pausing + "0s|2s" + lose + "master -|for=8s; 2s|8s power-cut|kill-agent|- vice|all for=1s; 25s settle"},
		{plain, pausing + "2s kill-agent|restart-agent master|all; 5s crash|fail master UNIT; 20s settle"},
		{fencing + "address=yes web=all", "0s settle; 0s no-carrier|fail vice unit=web; 10s cut vice from=master; 0s settle"},
		{fencing + "power_on=", "0s settle; 0s isolate|stop-agent|freeze master for=70s; 45s settle"},
		{
			three + "require_stopped=yes watchdog=yes fence= two_node= self_fence= web=",
			"0s settle; 0s stuck master unit=web; 1s isolate|stop-agent master; 40s settle",
		},
		{"dns=master|dns=all", "0s power-cut|isolate|- vice for=8s; 2s apply master dns=|dns=vice|web=all|address=; 0s settle"},
		{"", "0s settle; 0s lock master|vice; 3s unlock n1|n2; 3s service-restart master SERVICE; 0s settle; 20s fail master UNIT; 0s settle"},
		{"", "0s settle; 0s shutdown master|vice" + powerModes + " -|on=master|on=vice; 0s settle"},
		{fencing, pausing + "2s isolate|stop-agent|power-cut master|master|vice; 25s settle"},
		{"", pausing + "2s switchover|lock|rolling-reboot|restart-agent|kill-agent master; 8s resume master; 3s" + lose + "master; 0s settle"},
		{three, "0s settle; 0s pause master for=5s|for=30s; 1s" + lose + "master; 40s settle"},
		{three + "checkpoints=yes web= lease=4s|lease=10s", "4s|5s|6s isolate|power-cut|disk-slow master takes=3s; 0s settle;" +
			"0s heal; 4s" + handOver},
		{three + "checkpoints=yes web=", "4s" + lose + "vice; 7s power-cut master; 0s heal|- ; 0s boot n2|n3; 0s settle"},
		{fencing + "checkpoints=yes web=", "0s settle; 0s cut vice from=master one-way|-; 1s|3s|5s power-cut master; 0s settle"},
		{three, "0s" + lose + "vice|spare for=8s; 3s" + changing + "1s|3s power-cut master; 0s settle"},
		{three, "0s isolate|disk-readonly|- vice for=3s; 0s isolate|disk-slow spare takes=3s for=3s;" +
			"0s" + changing + "5ms|50ms|1s power-cut master;" +
			"0s settle"},
		{fencing, "0s settle; 0s isolate vice for=3s|for=25s; 0s" + changing + "1s power-cut master; 0s settle"},
		{available, "0s settle; 0s power-cut|isolate vice for=25s; 3s|8s" + changing + "8s power-cut master; 20s settle"},
		{available, "0s settle; 0s power-cut vice; 8s pause|service-stop master for=2h unit=web; 8s power-cut master; 0s boot n2; 20s settle"},
		{available + "cold=|cold=yes", "0s|10s power-cut all; 1s boot n1|n2; 45s settle"},
		{available, "0s settle; 0s cut|no-carrier|unplug|stop-agent master|vice from=vice|from=master -|for=25s; 20s settle"},
		{
			three + "require_stopped=yes fence=|fence=|fence=yes two_node= watchdog= self_fence= web=",
			"0s settle; 0s stuck master unit=web; 1s isolate|isolate|freeze|stop-agent master for=3s|for=8s|for=25s; 30s settle",
		},
		{three + "require_stopped=yes fence=yes web=", "0s stuck master unit=web; 0s board-fails|board-slow master takes=15s;" +
			"1s isolate master; 30s settle"},
		{"web= resource=yes " + strict, "0s settle; 0s stuck|slow-stop|slow-start master|all UNIT takes=3s; 1s" + handOver + "15s settle"},
		{fencing, "0s settle; 0s board-fails|board-slow master takes=15s -|for=25s; 1s isolate|freeze|stop-agent master for=70s; 30s settle"},
		{fencing, "0s settle; 0s" + lose + "master|master|vice; 0s settle; 10s" + lose + "master; 0s settle"},
		{
			strict + "nodes=n1,n2 fence=yes two_node= require_stopped= witness= no_vote=",
			"0s settle; 0s isolate|stop-agent master; 12s failover vice fenced=master unchecked; 5s settle",
		},
		{"", "0s settle; 0s lock master|vice -|force; 5s power-cut n1|n2|all for=1s; 20s" + lose + "master; 0s settle"},
		{three, "0s" + lose + "vice for=8s; 3s lock master on=master|on=spare; 3s power-cut master|all for=1s; 0s settle"},
		{"dns=master|dns=all stopped=", "0s service-stop master SERVICE; 3s power-cut|os-reboot|switchover master for=8s; 0s settle"},
		{three + "db=master", "2s replica-lags vice|spare; 0s|1s|5s power-cut|switchover|os-reboot master; 0s settle"},
		{"keyring=yes", "0s power-cut|isolate|- vice|spare for=8s; 1s keys-rotate master; 0s|15s" + lose + "master; 0s settle"},
		{three, "0s power-cut vice|spare; 5s node-remove master node=off; 3s keys-rotate|- master; 3s boot off;" +
			"15s" + lose + "master; 0s settle"},
		{strict + "nodes=n1,n2 two_node= witness=", "0s power-cut master; 8s failover vice fenced=off;" +
			"5s" + changing + "3s power-cut|- master for=8s;" +
			comingBack},
		{"", "0s settle; 0s" + handOver + "1ms|10ms|30ms|100ms power-cut|kill-agent|isolate master|vice" + forAWhile + "0s settle"},
		{"resource=|resource=yes " + strict, "0s settle; 8s rolling-reboot|shutdown-all|os-reboot|shutdown master; 30s settle"},
		{plain, "0s settle; 0s restart-agent|restart-agent|power-cut|isolate master|vice|spare for=8s; 15s settle"},
		{plain + "web_check=yes", "0s settle; 0s crash|fail|hang|missing master UNIT; 0s settle;" +
			"0s crash|fail|no-carrier master UNIT; 0s settle"},
		{
			"address=yes|address=list|address=two vice_address=yes|vice_address=fallback " + strict,
			"0s settle; 0s apply master address=|address=yes|address=two|address=split;" +
				"3s isolate|freeze|hang-agent vice|master for=25s; 0s settle",
		},
	}
}

// insertEpisode puts most episodes first, where the judge knows most about the cluster.
func (d dice) insertEpisode(h History, e episode) History {
	for alternatives := range strings.FieldsSeq(e.settings) {
		h.Settings = h.Settings.With(d.pick(alternatives))
	}
	var steps []Step
	for text := range strings.SplitSeq(strings.TrimSuffix(e.steps, ";"), ";") {
		words := strings.Fields(text)
		step := d.step(kind{name: d.pick(words[1]), pattern: strings.Join(words[2:], " ")}, h.Settings)
		step.After, _ = time.ParseDuration(d.pick(words[0]))
		if step.Kind != "-" {
			steps = append(steps, withoutForeignWords(step))
		}
	}
	at := 0
	if d.chance(25) {
		at = d.IntN(len(h.Steps) + 1)
	} else {
		h.Steps = h.Steps[:len(h.Steps)/2]
		if d.chance(50) {
			steps = append(steps, Step{Kind: "heal"})
		}
	}
	h.Steps = slices.Insert(h.Steps, at, steps...)

	return h
}

// withoutForeignWords removes the options that belong to another of the alternative kinds of a step.
func withoutForeignWords(step Step) Step {
	all := slices.Concat(networkKinds(), faultKinds(), commandKinds(), programKinds(""))
	if i := slices.IndexFunc(all, func(k kind) bool { return k.name == step.Kind }); i >= 0 && step.Kind != "apply" {
		pattern := strings.NewReplacer("UNIT", "unit=", "SERVICE", "unit=").Replace(all[i].pattern) +
			map[string]string{"rolling-reboot": " run= cancel", "start": " all"}[step.Kind]
		step.Words = slices.DeleteFunc(step.Words, func(word string) bool {
			key, _, _ := strings.Cut(word, "=")

			return !strings.Contains(pattern, key)
		})
	}

	return step
}

// bootWithoutAdapter boots nodes on which the adapter does not start, as after an update of the kernel.
func (d dice) bootWithoutAdapter(s Settings) []Step {
	return []Step{
		d.step(kind{name: "no-adapter", pattern: "n1|n1|n1|master|vice|all -|-|for=25s|for=2m"}, s),
		d.step(kind{name: "power-cut", pattern: "all|all|all|master|vice for=1s|for=8s"}, s),
		{Kind: "settle"},
	}
}

// partialReturn shuts all nodes down. All but one of them return.
func (d dice) partialReturn(s Settings) []Step {
	steps := []Step{
		{Kind: "settle"},
		d.step(kind{name: "slow-stop", pattern: "all UNIT takes=3s"}, s),
		d.step(kind{name: "shutdown-all", pattern: anyNode + " poweroff" + forcibly}, s),
		{After: 30 * time.Second, Kind: "settle"},
	}
	absent := d.pick("n1|n1|n2")
	for _, node := range s.Nodes() {
		if node != absent {
			steps = append(steps, Step{After: time.Second, Kind: "boot", Node: node})
		}
	}

	return append(steps, Step{Kind: "settle"})
}
