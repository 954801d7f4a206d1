package needs_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/linux/routing"
	"github.com/cssc-ha/cssc/levels"
)

// example uses each field that holds a name.
const example = `
[security]
insecure = true
[local]
node = "n1"
[[node]]
name = "n1"
address = "192.0.2.1"
[[node]]
name = "n2"
address = "192.0.2.2"
[[node]]
name = "n3"
address = "192.0.2.3"
eligible = false
[[address]]
ip = "192.0.2.100/24"
interface = "lan0"
mac = "00:00:5e:00:01:33"
[routing]
routes = ["default dev wan0 table wan", "10.0.0.0/8 dev cssc2.000133"]
rules = ["iif in0 oif out0 table isp"]
[[check]]
name = "db"
command = ["pg_isready"]
user = "postgres"
[[check]]
name = "link"
link = "eth7"
[[check]]
name = "web"
http = "https://localhost/"
ca_file = "/etc/ca.pem"
[[hook]]
name = "cloud"
node = "n2"
user = "cloud"
master = "/opt/attach now"
backup = "/opt/detach || true"
[[alert]]
name = "mail"
command = ["/opt/mail"]
user = "mailer"
[[alert]]
name = "page"
unit = "page.service"
`

func parseExample(t *testing.T) *config.Config {
	t.Helper()
	c, err := config.Check(t.TempDir(), example)
	if err != nil {
		t.Fatal(err)
	}

	return &c
}

func TestEachNodeNeedsWhatItRuns(t *testing.T) {
	const (
		alerts = "system-user mailer, program /opt/mail, unit page.service"
		before = alerts + ", network lan0, user postgres, program pg_isready, interface eth7, file /etc/ca.pem, "
		after  = ", interface wan0, table wan, interface in0, interface out0, table isp"
	)
	for node, want := range map[levels.NodeID]string{
		"n1": before + "node n2" + after,
		"n2": before + "user cloud, program /bin/sh, program /opt/attach" + after,
		"n3": alerts,
	} {
		got := lists.Map(needs.Of(parseExample(t), node), func(n needs.Need) string { return fmt.Sprint(n.Kind, " ", n.Text) })
		if strings.Join(got, ", ") != want {
			t.Errorf("%s needs\n%s, want\n%s", node, strings.Join(got, ", "), want)
		}
	}
}

// exempt has the fields of text that Of does not list, by the reason.
var exempt = map[string]string{
	"the agent or file is read, by nodecheck.Check or the agent": `Resource.Agent Resource.SecretsFile Fence.Agent Fence.Secrets
		Security.Keyring`,
	"systemd is asked at each apply and resync": `Service.Unit`,
	"the guard reports it, and so does doctor":  `Mastership.Watchdog`,
	"the unit may exist on some nodes only":     `HealthCheck.Unit ComponentConfig.Unit`,
	"package config compares it with the nodes": `Fence.Node Local.Node Config.Node`,
	"it names a [[group]]":                      `Address.Group Config.Group HealthCheck.Group Resource.Group`,
	"a route or rule has the names":             `Routing.Routes Routing.Rules`,
	"it is an address, or only an agent knows its meaning": `Endpoints.Listen Node.Address Node.MoreAddresses Witness.Address
		HealthCheck.Host Fence.Decimals Fence.Options Resource.Parameters Resource.SecretNames`,
	"it defines a name": `Action.Name Address.Label Address.MAC Config.Cluster HealthCheck.Name Hook.Name Node.Name Resource.Name
		Witness.ID Witness.Name`,
	"it is a choice or plain text": `Filter.Events Filter.Severity HealthCheck.Body HealthCheck.Kind HealthCheck.Weight
		Local.LogLevel Mastership.Profile Mastership.SelfFence Mastership.Stray Mastership.TwoNode Route.Scope Route.Type Service.Data
		Resource.Data
		Target.Group`,
	"it is no key": `Config.CompatFiles Config.CompatSettings Config.Digest Config.Files Config.Fingerprint Config.Hash Config.IgnoredKeys
		Config.Main Config.Settings Problem.File NodeEntries.Units Problem.Key Problem.Text RecoveryConfig.Listed RecoveryConfig.Stopped`,
}

// collectTexts adds the values of all fields that hold text, by "Type.Field".
func collectTexts(value reflect.Value, field string, into map[string][]string) {
	switch kind := value.Kind(); {
	case kind == reflect.String:
		into[field] = append(into[field], value.String())
	case kind == reflect.Struct:
		for i := range value.NumField() {
			if one := value.Type().Field(i); one.IsExported() {
				collectTexts(value.Field(i), value.Type().Name()+"."+one.Name, into)
			}
		}
	case slices.Contains([]reflect.Kind{reflect.Slice, reflect.Array, reflect.Map, reflect.Pointer}, kind):
		if field != "Config.Groups" { // the type contains itself
			collectTexts(reflect.Zero(value.Type().Elem()), field, into)
		}
		if kind != reflect.Pointer {
			for _, element := range value.Seq2() {
				collectTexts(element, field, into)
			}
		}
	}
}

// TestEveryTextIsListedOrExempt fails for a new key until somebody has decided whether it names something on a node.
func TestEveryTextIsListedOrExempt(t *testing.T) {
	c, texts := parseExample(t), map[string][]string{}
	route, _ := routing.ParseRoute(c.Routing.Routes[0])
	rule, _ := routing.ParseRule(c.Routing.Rules[0])
	for _, value := range []any{*c, route, rule} {
		collectTexts(reflect.ValueOf(value), "", texts)
	}
	for _, fields := range exempt {
		for field := range strings.FieldsSeq(fields) {
			if texts[field] == nil {
				t.Errorf("the exempt field %s does not exist", field)
			}
			delete(texts, field)
		}
	}
	listed := append(needs.Of(c, "n1"), needs.Of(c, "n2")...)
	for field, values := range texts {
		if !slices.ContainsFunc(listed, func(need needs.Need) bool { return slices.Contains(values, need.Text) }) {
			t.Errorf("%s is not listed: add it to Of and to the example, or exempt it", field)
		}
	}
}
