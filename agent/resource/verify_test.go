package resource

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func pairWith(resources ...config.Resource) config.Config {
	return config.Config{Levels: machine.DefaultConfig("n1"), Nodes: []config.Node{{Eligible: true}, {Eligible: true}}, Resources: resources}
}

// requireFinding checks that there is one finding with the text, or none if that is empty.
func requireFinding(t *testing.T, what any, got []config.Problem, want string) {
	t.Helper()
	if len(got) != min(1, len(want)) || !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%v: got %q, want %q", what, got, want)
	}
}

// TestDescriptionsAreNotTrustedBlindly uses agents in ISO 8859-1 with wrong types and with calls to Pacemaker.
func TestDescriptionsAreNotTrustedBlindly(t *testing.T) {
	const plain = "#!/bin/sh\n# crm_mon\necho '<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?><resource-agent>Z\xfcrich" + `<parameters>
<parameter name="hosts"><content type="integer"/></parameter><parameter name="wait"><content type="integer" default="1"/></parameter>
<parameter name="force"><content type="boolean" default="0"/></parameter><parameter name="flag"/><parameter name="text"/></parameters>
<actions><action name="start"/><action name="stop"/><action name="monitor"/></actions></resource-agent>'; exit
ocf_is_true "${OCF_RESKEY_flag}"
`
	root := install(t, map[string]string{"Plain": plain, "Scored": plain + "$SBIN/crm_master -v 1\n", "sg_persist": plain})
	for _, c := range []struct{ agent, name, value, problem, warning string }{
		{"Plain", "hosts", "a b", "", "hosts is not a whole number"},
		{"Plain", "wait", "5s", "", "wait is not a whole number"},
		{"Plain", "force", "Yes", "write force = true", ""},
		{"Plain", "flag", "On", "write flag = true", ""},
		{"Plain", "force", "YES", "", ""},
		{"Plain", "force", "True", "", ""},
		{"Plain", "text", "Yes", "", ""},
		{"Scored", "text", "", "", "can call Pacemaker (crm_master)"},
		{"sg_persist", "text", "", "", "it protects nothing"},
	} {
		r := config.Resource{Name: "a", Agent: "ocf:test:" + c.agent, Parameters: map[string]string{c.name: c.value}}
		problems, warnings := Verify(t.Context(), root, pairWith(r))
		requireFinding(t, c, problems, c.problem)
		requireFinding(t, c, warnings, c.warning)
	}
}

// TestValidationChecksTheNode covers the check level, a changed resource after another one, and an agent that hangs.
func TestValidationChecksTheNode(t *testing.T) {
	root := install(t, map[string]string{"Web": agentText(t)})
	web := func(name, do string) config.Resource {
		return config.Resource{Name: name, Agent: "ocf:test:Web", Parameters: map[string]string{"do": do}}
	}
	v := Validation{Config: pairWith(web("a", "test $OCF_CHECK_LEVEL = 10"), web("b", "exit 5")), Changed: []string{"b"}, Timeout: time.Minute}
	requireFinding(t, "changed", v.Run(t.Context(), root), "expected if it needs an earlier resource")
	v = Validation{Config: pairWith(web("a", "exec sleep 300")), Timeout: time.Second}
	requireFinding(t, "hanging", v.Run(t.Context(), root), "not checked within 1s")
}

// TestResourceOfAllNodes checks that its agent sees an anonymous clone, and that it gets no disk that may be shared.
func TestResourceOfAllNodes(t *testing.T) {
	root := install(t, map[string]string{"Web": agentText(t), "LVM-activate": agentText(t)})
	const sees = `test "$OCF_RESKEY_CRM_meta_clone/$OCF_RESKEY_CRM_meta_clone_max/$OCF_RESKEY_CRM_meta_clone_node_max" = `
	all := levels.Target{Group: levels.Init.String()}
	c := pairWith(config.Resource{Name: "a", Agent: "ocf:test:Web", Target: all, Parameters: map[string]string{"do": sees + "0/2/1"}},
		config.Resource{Name: "b", Agent: "ocf:test:Web", Parameters: map[string]string{"do": sees + "//"}})
	requireFinding(t, "the variables", Validate(t.Context(), root, c), "")
	for _, isExclusive := range []bool{false, true} {
		c = pairWith(config.Resource{Name: "a", Agent: "ocf:test:LVM-activate", Target: all, ExclusiveDisk: isExclusive})
		c.Mastership.RequireStopped = true
		if problems, _ := Verify(t.Context(), root, c); strings.Contains(fmt.Sprint(problems), "all nodes would write") == isExclusive {
			t.Errorf("exclusive_disk = %v: got %q", isExclusive, problems)
		}
	}
}
