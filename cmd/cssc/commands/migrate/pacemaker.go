package migrate

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/pacemaker"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// checkPacemaker reads the XML of crm_mon. It refuses a move if a stop of Pacemaker on the nodes might leave a resource running,
// or get a node fenced.
func checkPacemaker(status []byte, nodes []levels.NodeID) error {
	decoder := xml.NewDecoder(bytes.NewReader(status))
	hasLeader := false
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read the output of crm_mon: %w", err)
		}
		tag, isTag := token.(xml.StartElement)
		if !isTag {
			continue
		}
		values := map[string]string{}
		for _, attribute := range tag.Attr {
			values[attribute.Name.Local] = attribute.Value
		}
		if err := checkPacemakerTag(tag.Name.Local, values, nodes); err != nil {
			return err
		}
		hasLeader = hasLeader || tag.Name.Local == "current_dc" && values["present"] == "true"
	}
	if !hasLeader {
		return refuse("wait for it, see: crm_mon -1", "Pacemaker has not elected its DC")
	}

	return nil
}

func checkPacemakerTag(tag string, values map[string]string, nodes []levels.NodeID) error {
	is := func(key string) bool { return values[key] == "true" }
	name := values["name"]
	id := values["id"]
	isNode := tag == "node" && values["type"] != "" // others only name where something runs
	isSame := func(node levels.NodeID) bool {
		own := string(node)

		return own == name || strings.HasPrefix(name, own+".") || strings.HasPrefix(own, name+".")
	}
	switch {
	case tag == "cluster_options" && is("maintenance-mode"):
		return refuse("end that: pcs property set maintenance-mode=false",
			"Pacemaker is in maintenance mode, and would leave its resources running")
	case isNode && is("maintenance"):
		return refuse("end that: pcs node unmaintenance", "%s is in maintenance, so Pacemaker would leave its resources running", name)
	case isNode && (is("unclean") || is("pending")):
		return refuse("let Pacemaker settle first, see: crm_mon -1", "Pacemaker does not know the state of %s, and may fence it", name)
	case isNode && values["type"] == "member" && !slices.ContainsFunc(nodes, isSame):
		return refuse("add it with cssc node add, or remove it from Pacemaker",
			"%s is a node of Pacemaker but not of this cluster, so it could run the resources a second time", name)
	case tag == "resource" && (is("blocked") || is("failed") && !is("failure_ignored")):
		return refuse("repair it, then run: pcs resource cleanup", "the resource %s has failed or is blocked, so it may not stop", id)
	case tag == "resource" && is("active") && values["managed"] == "false":
		return refuse("let Pacemaker manage it: pcs resource manage", "the resource %s is unmanaged, so Pacemaker would leave it running", id)
	default:
		return nil
	}
}

// promotedNodes reads the XML of crm_mon, and returns the node of each primitive that is promoted on exactly one.
func promotedNodes(status []byte) map[string]string {
	type instance struct {
		ID    string `xml:"id,attr"`
		Role  string `xml:"role,attr"`
		Nodes []struct {
			Name string `xml:"name,attr"`
		} `xml:"node"`
	}
	var document struct {
		Instances []instance `xml:"resources>clone>resource"`
	}
	if xml.Unmarshal(status, &document) != nil {
		return nil
	}
	promoted := map[string]string{}
	counts := map[string]int{}
	for _, one := range document.Instances {
		id, _, _ := strings.Cut(one.ID, ":") // the number of the instance
		for _, node := range one.Nodes {
			if one.Role == "Promoted" || one.Role == "Master" {
				promoted[id] = node.Name
				counts[id]++
			}
		}
	}
	maps.DeleteFunc(promoted, func(id, _ string) bool { return counts[id] > 1 })

	return promoted
}

// reviewPacemaker translates the live CIB, also with FILE: the translation has the addresses that FILE must not lack.
func reviewPacemaker(ctx context.Context, m *move) error {
	status, err := pacemakerStatus(ctx, m.App)
	if err != nil {
		return cli.Refusef("ask Pacemaker for its status: %w", err).WithHints("run this on a node on which Pacemaker runs")
	}
	if err := checkPacemaker(status, listedNodes(m.Cluster)); err != nil {
		return err
	}
	result, err := translatePacemaker(ctx, m.App, nil, "")
	if err != nil {
		return err
	}
	if translated, err := config.Check(names.ConfigDir, result.Text); err == nil && !m.flags.acceptsLosses {
		m.OldAddresses = translated.Merged().Addresses
	}
	if m.text != nil {
		return nil
	}

	if err = m.useTranslation(result, "the CIB"); err != nil && pacemaker.HasCommands(result) {
		return refuse("type the numbered commands of: cssc import pacemaker", "this command moves no replicated data")
	}

	return err
}
