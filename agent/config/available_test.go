package config

import (
	"fmt"
	"strings"
	"testing"
)

const (
	available        = twoNodes + "[mastership]\ntwo_node = \"available\"\n"
	availableAddress = "[[address]]\nip = \"192.0.2.100/24\"\n"
)

func TestAvailableRefusesWhatTwoMastersWouldDamage(t *testing.T) {
	served := available + availableAddress
	resource := func(agent string) string { return "[[resource]]\nname = 'a'\nagent = 'ocf:" + agent + "'\n" }
	for text, want := range map[string]string{
		available:                                                                   "<nil>",
		served + "[[service]]\nunit = \"web\"\n":                                    "<nil>",
		available + "[[service]]\nunit = \"web\"\n":                                 "needs an address of the master",
		served + "role = \"vice\"\n":                                                "needs an address of the master",
		served + "interface = \"lo\"\n":                                             "needs an address of the master",
		served + "[[service]]\nunit = \"srv.mount\"\n":                              "cannot protect srv.mount",
		served + resource("heartbeat:nginx"):                                        "<nil>",
		available + resource("heartbeat:nginx"):                                     "needs an address of the master",
		served + resource("heartbeat:Filesystem"):                                   "the resource a (ocf:heartbeat:Filesystem) may hold data",
		served + resource("heartbeat:mysql"):                                        "may hold data",
		served + resource("heartbeat:anything"):                                     "may hold data",
		served + resource("heartbeat:anything") + "role = 'all'\n":                  "<nil>",
		served + resource("local:nginx"):                                            "may hold data",
		available + "require_stopped = true\n" + availableAddress:                   "which require_stopped forbids",
		served + "[[node]]\nname = \"n3\"\naddress = \"192.0.2.3\"\nvote = false\n": "is for two nodes",
	} {
		if _, err := load(write(t, "cssc.toml", text), "n1"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}

func TestProbedAddressesCoverTheNetworksFirst(t *testing.T) {
	var text strings.Builder
	for _, ip := range []string{"192.0.2.101", "192.0.2.102", "192.0.2.103", "198.51.100.1"} {
		fmt.Fprintf(&text, "[[address]]\nip = \"%s/24\"\n", ip)
	}
	var got []string
	for _, address := range loaded(t, available+text.String()).ProbedAddresses() {
		got = append(got, address.IP.Addr().String())
	}
	if want := "192.0.2.101 198.51.100.1 192.0.2.102"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
