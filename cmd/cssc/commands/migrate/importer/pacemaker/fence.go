package pacemaker

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// boardAgents switch the one machine whose management board they address.
const boardAgents = "amt amt_ws alom drac idrac ilo ilo2 ilo3 ilo3_ssh ilo4 ilo4_ssh ilo5 ilo5_ssh ilo_mp ilo_ssh imm " +
	"ipmilan ipmilanplus irmc redfish rsa rsb"

// device is a stonith resource that cssc can use.
type device struct {
	*primitive

	options, secrets map[string]string
	timeout          time.Duration
	// plugs has the nodes that the device switches, each with the values of plugKey. A board has the one value "".
	plugs   map[string][]string
	plugKey string
	isUsed  bool
}

func (t *translation) writeFences(cib *element) {
	var devices []*device
	for _, p := range t.primitives {
		if p.kind != kindFence || p.isOmitted {
			continue
		}
		if d := t.readDevice(p); !p.isOmitted {
			devices = append(devices, d)
		}
	}
	topology := cib.below("fencing-topology", "fencing-level")
	slices.SortStableFunc(topology, func(a, b *element) int { return cmp.Compare(score(a.get("index")), score(b.get("index"))) })
	order, scores := t.preferredNodes()
	t.isFullyFenced = len(order) > 0
	for _, node := range order {
		methods := t.fenceMethods(node, devices, topology)
		for i, method := range methods {
			for _, d := range method {
				t.writeFence(d, node, i+1)
			}
		}
		isFenced := slices.ContainsFunc(slices.Concat(methods...), func(d *device) bool { return !d.isOmitted })
		t.hasFenceDevices = t.hasFenceDevices || isFenced
		t.isFullyFenced = t.isFullyFenced && (isFenced || scores[node] < 0)
	}
	t.isFullyFenced = t.isFullyFenced && t.hasFenceDevices
	t.concludeFences(devices, topology)
}

// concludeFences writes the secrets of the devices in use, and reports the other devices and levels.
func (t *translation) concludeFences(devices []*device, topology []*element) {
	for _, level := range topology {
		if !slices.ContainsFunc(level.attributes, func(a attribute) bool { return a.name == "devices" && a.isRead }) {
			t.settlef(importer.Differs, level, "the level %.80s concerns no cluster node", level.get("id"))
		}
	}
	for _, d := range devices {
		if d.isUsed {
			t.writeSecrets(d.primitive, d.secrets)
		} else {
			t.omitf(importer.Lost, d.primitive, "it is in no usable fencing level of a node of this cluster; add a [[fence]] entry")
		}
	}
}

func (t *translation) readDevice(p *primitive) *device {
	pairs := p.parameters
	switch {
	case !t.isFencingOn:
		t.omitf(importer.Differs, p, "fencing is off, so Pacemaker never uses it; set stonith-enabled, and import again")
	case isAmong(p.name, "fence_sbd external/sbd fence_watchdog"):
		t.omitf(importer.Lost, p, "%s", insteadOfSBD)
	case !strings.HasPrefix(p.name, "fence_"):
		t.omitf(importer.Lost, p, "cssc runs no plug-ins of cluster-glue; use an agent of the package fence-agents, such as fence_ipmilan")
	}
	if p.isOmitted {
		return nil
	}
	t.readOperations(p)
	d := &device{primitive: p, plugKey: cmp.Or(pairs.take("pcmk_host_argument"), "plug")}
	timeout := pairs.take("pcmk_off_timeout", "pcmk_reboot_timeout", "stonith-timeout")
	d.timeout = min(t.time(p.element, cmp.Or(timeout, t.fencingTimeout, "60s")), 10*time.Minute)
	t.readTargets(d)
	t.explain(pairs, explainFenceOption)
	maps.DeleteFunc(pairs, func(name string, _ *element) bool { return strings.HasPrefix(name, "pcmk_") }) // they remain unread
	d.options, d.secrets = t.split(p, pairs)
	if !p.isOmitted {
		t.tryDevice(d)
	}

	return d
}

// tryDevice leaves out a device that cssc would refuse, before other devices of its level are written.
func (t *translation) tryDevice(d *device) {
	for _, node := range t.nodes {
		trial := importer.NewBuilder(importer.Base{})
		trial.Cluster("trial", []importer.Node{{Name: "trial"}})
		for _, plug := range d.plugs[node] {
			if err := trial.Add("fence", "", t.fenceFields(d, "trial", plug, 1)...); err != nil {
				t.omitf(importer.Lost, d.primitive, "%v", err)

				return
			}
		}
	}
}

func (t *translation) fenceFields(d *device, node, plug string, method int) []importer.Field {
	options := maps.Clone(d.options)
	if plug != "" {
		options[d.plugKey] = plug
	}

	return []importer.Field{
		importer.F("node", node), importer.F("agent", d.name), importer.F("options", options),
		importer.F("secrets", t.secretsPath(d.primitive, d.secrets)), importer.F("method", method), importer.UnlessZero("timeout", d.timeout),
	}
}

// readTargets finds the nodes that a device switches. A wrong guess would confirm a power-off of another machine, so it makes none.
func (t *translation) readTargets(d *device) {
	pairs := d.parameters
	d.plugs = parseHosts(pairs.take("pcmk_host_map"), pairs.take("pcmk_host_list"))
	if cmp.Or(pairs.peek("plug"), pairs.peek("port")) == "dynamic" {
		pairs.take("plug", "port")
	}
	fixed := cmp.Or(pairs.peek(d.plugKey), pairs.peek("port"))
	hasAddress := pairs["ip"] != nil || pairs["ipaddr"] != nil
	isSingle := fixed != "" || d.plugKey == "none" || hasAddress && isAmong(strings.TrimPrefix(d.name, "fence_"), boardAgents)
	if len(d.plugs) == 0 { // Pacemaker asks the device whether it has a plug with the node's name
		for _, node := range t.nodes {
			if !isSingle || node == fixed {
				d.plugs[node] = []string{node}
			}
		}
	}
	switch {
	case isSingle && len(d.plugs) != 1:
		t.omitf(importer.Lost, d.primitive, "it switches one machine, and the CIB does not say which; name that in pcmk_host_list")
	case isSingle:
		for node := range d.plugs {
			d.plugs[node] = []string{""}
		}
	}
}

// parseHosts returns the plugs by node. A node that is only in the list has the plug of its name.
func parseHosts(hostMap, hostList string) map[string][]string {
	plugs := map[string][]string{}
	for entry := range strings.FieldsFuncSeq(strings.ReplaceAll(hostMap, `\ `, "\x00"), isSeparator) {
		if i := strings.IndexAny(entry, ":="); i > 0 && i < len(entry)-1 {
			plugs[entry[:i]] = strings.Split(strings.NewReplacer("\x00", " ", `\`, "").Replace(entry[i+1:]), ",")
		}
	}
	for node := range strings.FieldsFuncSeq(hostList, func(c rune) bool { return isSeparator(c) || c == ',' }) {
		if plugs[node] == nil {
			plugs[node] = []string{node}
		}
	}

	return plugs
}

func isSeparator(c rune) bool { return strings.ContainsRune("; \t\n", c) }

func explainFenceOption(name, _ string) (importer.Kind, string) {
	switch {
	case isAmong(name, "delay pcmk_delay_base pcmk_delay_max"):
		return importer.Usual, "no delay is needed, because two nodes never fence each other"
	case isAmong(name, "action option method pcmk_reboot_action"):
		return importer.Differs, "cssc always powers a node off, and on again after the takeover"
	case name == "pcmk_host_check":
		return importer.Same, "each [[fence]] entry names its node"
	case name == "pcmk_action_limit", regexp.MustCompile(`^pcmk_\w+_(retries|timeout)$`).MatchString(name):
		return importer.Differs, "a [[fence]] entry has one timeout, and cssc repeats an attempt that fails"
	default:
		return "", ""
	}
}

// fenceMethods returns the devices of a node by method. Without a topology, any one device is enough.
func (t *translation) fenceMethods(node string, devices []*device, topology []*element) [][]*device {
	var methods [][]*device
	hasLevels := false
	for _, level := range topology {
		pattern, err := regexp.CompilePOSIX(level.get("target-pattern"))
		if level.has("target-attribute") || err != nil {
			t.settlef(importer.Lost, level, "the nodes of the level %.80s are not known; name each as a target", level.get("id"))

			return nil
		}
		if level.get("target") != node && (!level.has("target-pattern") || !pattern.MatchString(node)) {
			continue
		}
		hasLevels = true
		ids := strings.Split(level.get("devices"), ",")
		method := lists.Without(devices, func(d *device) bool { return !slices.Contains(ids, d.id) || d.plugs[node] == nil })
		if len(method) < len(ids) { // one of two outlets alone would confirm falsely
			t.settlef(importer.Lost, level, "the level %.80s is left out, because one of its devices is, or does not switch %s",
				level.get("id"), node)
		} else {
			methods = append(methods, method)
			t.settlef(importer.Same, level, "the level %.80s becomes method %d of %s", level.get("id"), len(methods), node)
		}
	}
	for _, d := range devices {
		if !hasLevels && d.plugs[node] != nil {
			methods = append(methods, []*device{d})
		}
	}

	return methods
}

func (t *translation) writeFence(d *device, node string, method int) {
	own, isKnown := t.nodeName(node)
	for _, plug := range d.plugs[node] {
		if !isKnown || d.isOmitted || !t.add(d.primitive, "fence", t.fenceFields(d, own, plug, method)...) {
			return
		}
	}
	d.isUsed = true
	t.notef(importer.Same, d.element, "%.80s becomes a [[fence]] entry of %s, which cssc checks hourly; test it: cssc fence test %[2]s",
		d.id, own)
}
