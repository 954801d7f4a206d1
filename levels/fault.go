package levels

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// FaultKind says what has failed. Later versions may add kinds.
type FaultKind string

// The kinds of faults.
const (
	FaultCheck     FaultKind = "check"     // a check is failing
	FaultUnit      FaultKind = "unit"      // a unit has failed
	FaultComponent FaultKind = "component" // a component has reported that it is unhealthy
	FaultPromote   FaultKind = "promote"   // promote has failed recently
	FaultInit      FaultKind = "init"      // init was aborted
	FaultStopped   FaultKind = "stopped"   // something has stopped a unit that other nodes run too
	FaultMissing   FaultKind = "missing"   // the unit of a configured service is not installed, masked or not valid
	FaultStart     FaultKind = "start"     // a unit did not start when the node was last master
)

// Fault is a reason why a node is not fit for service. A node without faults is fit; Handicap ranks the others.
// Gossip has little room, so the faults of another node may lack Text, or all fields.
type Fault struct {
	Kind FaultKind `json:"kind"`
	// Name is that of the check, the unit or the component, or the role of the promote.
	Name string `json:"name"`
	// Text is the cause, such as the output of the check.
	Text string `json:"text,omitempty"`
	// IsExpected marks a check with one_node that fails on a standby, and not on the master. Only a Status has it.
	IsExpected bool `json:"expected,omitempty"`
}

// String describes the fault, as in "check web fails: connection refused".
func (f Fault) String() string {
	var text string
	switch f.Kind {
	case FaultCheck:
		text = "check " + f.Name + " fails"
	case FaultUnit:
		text = f.Name + " has failed"
	case FaultMissing:
		text = f.Name + " cannot be started"
	case FaultStart:
		return f.Name + " did not start there last time; " + advice.ClearFailedStart
	case FaultComponent:
		text = "component " + f.Name + " is unhealthy"
	case FaultInit:
		text = "init has failed"
	case FaultStopped:
		return f.Name + " is stopped"
	case FaultPromote:
		if f.Text == ReasonResets {
			return f.Text
		}
		text = "promote has failed"
	default:
		text = cmp.Or(strings.TrimSpace(string(f.Kind)+" "+f.Name), "another fault")
	}
	if f.Text != "" {
		text += ": " + f.Text
	}

	return text
}

// DescribeFaults joins the descriptions of the faults. It returns "" for a fit node.
func DescribeFaults(faults []Fault) string {
	return strings.Join(slices.Compact(lists.Map(faults, Fault.String)), "; ")
}

// PackedFaults is a list of faults in the form that gossip carries. It holds their number, then their kinds and names,
// then their texts, so it may be cut anywhere after the number.
type PackedFaults string

const (
	// MaxPackedFaults is the maximum size of PackedFaults in bytes.
	MaxPackedFaults = 160
	// MaxFaults is the highest number of faults that it states.
	MaxFaults      = 255
	faultSeparator = "|"
)

// PackFaults encodes the faults as printable ASCII.
func PackFaults(faults []Fault) PackedFaults {
	faults = lists.Head(faults, MaxFaults)
	fields := []string{strconv.Itoa(len(faults))}
	for _, fault := range faults {
		fields = append(fields, packedText(string(fault.Kind)+" "+fault.Name))
	}
	for _, fault := range faults {
		fields = append(fields, packedText(fault.Text))
	}
	packed := strings.Join(fields, faultSeparator) + faultSeparator

	return PackedFaults(packed[:min(len(packed), MaxPackedFaults)])
}

func packedText(text string) string {
	return strings.ReplaceAll(plaintext.ASCII(text), faultSeparator, "?")
}

// Unpack inverts PackFaults. A fault whose name was cut off is the zero value.
func (p PackedFaults) Unpack() []Fault {
	fields := strings.Split(string(p), faultSeparator)
	count, err := strconv.Atoi(fields[0])
	if err != nil || count <= 0 {
		return nil
	}
	faults := make([]Fault, min(count, MaxFaults))
	last := len(fields) - 1 // empty, or cut
	for i := range faults {
		if 1+i < last {
			kind, name, _ := strings.Cut(packedText(fields[1+i]), " ")
			faults[i].Kind = FaultKind(kind)
			faults[i].Name = name
		}
		if at := 1 + len(faults) + i; at < last {
			faults[i].Text = packedText(fields[at])
		} else if at == last && fields[at] != "" {
			faults[i].Text = packedText(fields[at]) + "..."
		}
	}

	return faults
}
