package fence

import (
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// metadata is an agent's description of itself.
type metadata struct {
	Parameters []parameter `xml:"parameters>parameter"`
	Actions    []action    `xml:"actions>action"`
}

type parameter struct {
	Name     string `xml:"name,attr"`
	Required string `xml:"required,attr"`
	// Obsoletes is the earlier name of the parameter, which has an entry of its own.
	Obsoletes string `xml:"obsoletes,attr"`
	Content   struct {
		Type    string   `xml:"type,attr"`
		Default string   `xml:"default,attr"`
		Choices []choice `xml:"option"`
	} `xml:"content"`
}

type choice struct {
	Value string `xml:"value,attr"`
}

type action struct {
	Name string `xml:"name,attr"`
	// Automatic is "1" for the action on of an agent that cuts access to a disk or a network instead of the power.
	Automatic string `xml:"automatic,attr"`
}

// describe asks an agent for its metadata.
func describe(ctx context.Context, agent string) (metadata, error) {
	var described metadata
	exit, err := execute(ctx, agent, "metadata", nil)
	if err != nil {
		return described, err
	}
	if exit.status != 0 {
		return described, fmt.Errorf("exit status %d%s", exit.status, explanation(exit.stderr))
	}
	decoder := xml.NewDecoder(strings.NewReader(exit.stdout))
	decoder.Strict = false // descriptions are not always escaped
	decoder.CharsetReader = func(_ string, input io.Reader) (io.Reader, error) { return input, nil }
	if err := decoder.Decode(&described); err != nil {
		return described, fmt.Errorf("its output is not XML: %w", err)
	}

	return described, nil
}

func (m metadata) hasAction(name string) bool {
	return slices.ContainsFunc(m.Actions, func(a action) bool { return a.Name == name })
}

// isStandard reports whether the agent is built on the library of the fence-agents project, whose behavior is known.
func (m metadata) isStandard() bool {
	_, isKnown := m.parameter("disable_timeout")

	return isKnown
}

func (p parameter) isNumber() bool { return p.Content.Type == "integer" || p.Content.Type == "second" }

// switchesPower reports whether the action off of the agent stops the node.
func (m metadata) switchesPower() bool {
	return m.hasAction("off") && !slices.ContainsFunc(m.Actions, func(a action) bool { return a.Automatic == "1" })
}

// parameter returns the parameter of an option. Agents take "-" for "_".
func (m metadata) parameter(name string) (parameter, bool) {
	return lists.Find(m.Parameters, func(p parameter) bool { return canonical(p.Name) == canonical(name) })
}

// currentName returns the name that has replaced an obsolete one, or else the name itself.
func (m metadata) currentName(name string) string {
	for _, p := range m.Parameters {
		if p.Obsoletes != "" && canonical(p.Obsoletes) == canonical(name) {
			return canonical(p.Name)
		}
	}

	return canonical(name)
}

func canonical(name string) string { return strings.ReplaceAll(name, "-", "_") }
