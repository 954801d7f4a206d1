package sim

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The text of a plan has one line for the cluster and one for each fault, with key=value fields.
//
//	seed=7 nodes=3 voters=7 … heal=12s
//	at=1.5s cut for=2s node=master way=1

// String returns the text that ParsePlan reads.
func (p *Plan) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "seed=%d nodes=%d voters=%d eligible=%d listed=%d fresh=%t "+
		"lease=%v drift=%d renew=%v grace=%v flaps=%d window=%v wrong=%s boot=%s heal=%v settle=%v",
		p.Seed, p.Nodes, p.Voters, p.Eligible, p.Listed, p.Fresh,
		p.Lease, p.Drift, p.Renew, p.Grace, p.FlapLimit, p.Window,
		list(p.ClockErrors, func(v int64) string { return strconv.FormatInt(v, 10) }), list(p.Boot, time.Duration.String), p.Heal, p.Settle)
	fmt.Fprintf(&text, " release2=%d value=%t calm=%v", p.Release2, p.HasValue, p.Calm)
	if p.Fallback {
		text.WriteString(" fallback=true")
	}
	if p.Fence != 0 {
		fmt.Fprintf(&text, " fence=%v baddevices=%d", p.Fence, p.BadDevices)
	}
	if len(p.Saves) > 0 {
		text.WriteString(" saves=" + list(p.Saves, time.Duration.String))
	}
	text.WriteString(" " + strings.Join(p.Network.words(), " ") + "\n")
	for i := range p.Faults {
		text.WriteString(p.Faults[i].text() + "\n")
	}

	return text.String()
}

func list[T any](values []T, text func(T) string) string {
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = text(value)
	}

	return strings.Join(words, ",")
}

func (n *NetworkConditions) words() []string {
	return []string{
		fmt.Sprintf("loss=%d", n.Loss), fmt.Sprintf("twice=%d", n.Duplicate), fmt.Sprintf("late=%d", n.Delayed),
		fmt.Sprintf("least=%v", n.MinDelay), fmt.Sprintf("most=%v", n.MaxDelay), fmt.Sprintf("latest=%v", n.MaxExtraDelay),
	}
}

// words returns the fields of a fault, without unused ones.
func (f *Fault) words() []string {
	words := []string{fmt.Sprintf("at=%v", f.At), f.Kind.String(), fmt.Sprintf("for=%v", f.For), "node=" + string(name(f.Node))}
	add := func(holds bool, format string, args ...any) {
		if holds {
			words = append(words, fmt.Sprintf(format, args...))
		}
	}
	add(f.Kind == KindHandover || f.Kind == KindRemove, "other=%s", name(f.Other))
	add(f.From|f.To != 0, "from=%d to=%d", f.From, f.To)
	add(f.Direction != 0, "way=%d", f.Direction)
	add(f.Every != 0, "every=%v", f.Every)
	add(f.Count != 0, "count=%d", f.Count)
	add(f.Kind == KindClock, "wrong=%d", f.ClockError)
	add(f.Disk != DiskKept, "disk=%v", f.Disk)
	add(f.Record, "record=true")
	add(f.NoState, "nostate=true")
	add(f.Careless, "careless=true")
	add(f.MidStep, "mid=true")
	if f.Kind == KindNetwork {
		words = append(words, f.Network.words()...)
	}

	return words
}

// ParsePlan parses the text of a plan. It ignores empty lines and comments (#).
func ParsePlan(text string) (Plan, error) {
	var plan Plan
	first := true
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		var err error
		if first {
			err = parseNames(line, plan.set)
			first = false
		} else {
			fault := Fault{Other: NodeNone}
			err = parseNames(line, fault.set)
			plan.Faults = append(plan.Faults, fault)
		}
		if err != nil {
			return Plan{}, fmt.Errorf("parse plan: %q: %w", line, err)
		}
	}
	if plan.Nodes < 2 || plan.Nodes > MaxNodes || len(plan.ClockErrors) != plan.Nodes || len(plan.Boot) != plan.Nodes || plan.Heal <= 0 {
		return Plan{}, errors.New("parse plan: want 2 to 7 nodes, a clock error and a boot time for each, and a time of healing")
	}

	if plan.Listed == 0 {
		plan.Listed = 1<<plan.Nodes - 1
	}

	return plan, nil
}

func parseNames(line string, set func(key, value string) error) error {
	for word := range strings.FieldsSeq(line) {
		key, value, _ := strings.Cut(word, "=")
		if err := set(key, value); err != nil {
			return err
		}
	}

	return nil
}

func (p *Plan) set(key, value string) error {
	var err error
	switch key {
	case "seed":
		p.Seed, err = strconv.ParseUint(value, 10, 64)
	case "nodes":
		p.Nodes, err = strconv.Atoi(value)
	case "voters":
		p.Voters, err = parseMask(value)
	case "eligible":
		p.Eligible, err = parseMask(value)
	case "listed":
		p.Listed, err = parseMask(value)
	case "fresh":
		p.Fresh, err = strconv.ParseBool(value)
	case "fallback":
		p.Fallback, err = strconv.ParseBool(value)
	case "drift":
		p.Drift, err = strconv.Atoi(value)
	case "flaps":
		p.FlapLimit, err = strconv.Atoi(value)
	case "wrong":
		p.ClockErrors, err = parseList(value, func(v string) (int64, error) { return strconv.ParseInt(v, 10, 64) })
	case "boot":
		p.Boot, err = parseList(value, time.ParseDuration)
	case "release2":
		p.Release2, err = parseMask(value)
	case "value":
		p.HasValue, err = strconv.ParseBool(value)
	case "baddevices":
		p.BadDevices, err = strconv.Atoi(value)
	case "saves":
		p.Saves, err = parseList(value, time.ParseDuration)
	case "calm":
		var calm int
		calm, err = parseWord(value, calmNames())
		p.Calm = Calm(calm)
	default:
		return p.setDuration(key, value)
	}

	return err
}

func (p *Plan) setDuration(key, value string) error {
	to, known := map[string]*time.Duration{
		"lease": &p.Lease, "renew": &p.Renew, "grace": &p.Grace, "window": &p.Window, "heal": &p.Heal, "settle": &p.Settle, "fence": &p.Fence,
	}[key]
	if !known {
		return p.Network.set(key, value)
	}
	var err error
	*to, err = time.ParseDuration(value)

	return err
}

func (n *NetworkConditions) set(key, value string) error {
	var err error
	switch key {
	case "loss":
		n.Loss, err = strconv.Atoi(value)
	case "twice":
		n.Duplicate, err = strconv.Atoi(value)
	case "late":
		n.Delayed, err = strconv.Atoi(value)
	case "least":
		n.MinDelay, err = time.ParseDuration(value)
	case "most":
		n.MaxDelay, err = time.ParseDuration(value)
	case "latest":
		n.MaxExtraDelay, err = time.ParseDuration(value)
	default:
		return fmt.Errorf("unknown key: %q", key)
	}

	return err
}

func (f *Fault) set(key, value string) error {
	var err error
	switch key {
	case "at":
		f.At, err = time.ParseDuration(value)
	case "for":
		f.For, err = time.ParseDuration(value)
	case "every":
		f.Every, err = time.ParseDuration(value)
	case "node":
		f.Node, err = parseNode(value)
	case "other":
		f.Other, err = parseNode(value)
	case "from":
		f.From, err = parseMask(value)
	case "to":
		f.To, err = parseMask(value)
	case "way":
		f.Direction, err = strconv.Atoi(value)
	case "count":
		f.Count, err = strconv.Atoi(value)
	case "wrong":
		f.ClockError, err = strconv.ParseInt(value, 10, 64)
	case "disk":
		var disk int
		disk, err = parseWord(value, diskNames())
		f.Disk = Disk(disk)
	case "record":
		f.Record = value == "true"
	case "nostate":
		f.NoState = value == "true"
	case "careless":
		f.Careless = value == "true"
	case "mid":
		f.MidStep = value == "true"
	default:
		kind, unknown := parseWord(key, kindNames())
		if unknown != nil {
			return f.Network.set(key, value)
		}
		f.Kind = Kind(kind)
	}

	return err
}

func parseMask(value string) (uint8, error) {
	mask, err := strconv.ParseUint(value, 10, 8)

	return uint8(mask), err
}

func parseList[T any](value string, parse func(string) (T, error)) ([]T, error) {
	var values []T
	for word := range strings.SplitSeq(value, ",") {
		one, err := parse(word)
		if err != nil {
			return nil, err
		}
		values = append(values, one)
	}

	return values, nil
}

func parseNode(value string) (int, error) {
	for _, node := range []int{NodeMaster, NodeVice, NodeNone} {
		if value == string(name(node)) {
			return node, nil
		}
	}
	number, err := strconv.Atoi(strings.TrimPrefix(value, "n"))

	return number - 1, err
}

func parseWord(value string, words []string) (int, error) {
	for i, word := range words {
		if word == value {
			return i, nil
		}
	}

	return 0, fmt.Errorf("unknown name: %q", value)
}
