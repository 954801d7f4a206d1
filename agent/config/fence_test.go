package config

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	twoNodes = "[security]\ninsecure = true\n[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"n2\"\naddress = \"192.0.2.2\"\n"
	fenceN1  = "[[fence]]\nnode = \"n1\"\nagent = \"fence_ipmilan\"\n"
	fenceN2  = "[[fence]]\nnode = \"n2\"\nagent = \"fence_ipmilan\"\n"
	fenced   = twoNodes + "[mastership]\ntwo_node = \"fence\"\n"
)

func TestFencesAreRead(t *testing.T) {
	c := loaded(t, fenced+"require_stopped = true\nwatchdog = \"/dev/watchdog0\"\n"+fenceN2+
		fenceN1+"method = 2\ntimeout = \"40s\"\n"+fenceN1+"options = { ip = \"b\", lanplus = true, cipher = 3 }\n"+fenceN1+"method = 2\n")
	var methods []string
	for _, method := range c.FenceMethods("n1") {
		var names []string
		for _, device := range method {
			names = append(names, device.Name())
		}
		methods = append(methods, strings.Join(names, "+"))
	}
	if got := fmt.Sprint(methods, c.Fences[2].Options, c.FenceTime("n1")); got != "[n1/2 n1/1+n1/3] map[cipher:3 ip:b lanplus:1] 1m10s" {
		t.Errorf("methods, options and time: %s", got)
	}
	m := c.Mastership
	if c.Fencing != (Fencing{83 * time.Second, true}) || !m.RequireStopped || m.WatchdogTimeout != 10*time.Second || len(c.Warnings) > 0 {
		t.Errorf("got %+v, %+v, warnings %v; want a window that covers both methods, and no warning", c.Fencing, m, c.Warnings)
	}
	if got := loaded(t, fenced+fenceN1+fenceN2).Fencing.Window; got != time.Minute {
		t.Errorf("the window for one method is %s, want 1m", got)
	}
}

func TestFencesAreSharedButNotTheWatchdog(t *testing.T) {
	base := loaded(t, fenced+fenceN1+fenceN2)
	for text, want := range map[string][]string{
		fenced + fenceN1 + fenceN2 + "options = { ip = \"b\" }\n":      {"fence"},
		fenced + fenceN1 + fenceN2 + "[fencing]\nwindow = \"2m\"\n":    {"fence"},
		fenced + "require_stopped = true\n" + fenceN1 + fenceN2:        {"mastership.require_stopped"},
		fenced + "watchdog = \"/dev/watchdog1\"\n" + fenceN1 + fenceN2: nil,
	} {
		other := loaded(t, text)
		got := Differences(base.Fingerprint, other.Fingerprint)
		if !slices.Equal(got, want) || (base.Hash == other.Hash) != (want == nil) || len(Changes(base, other)) != 1 {
			t.Errorf("%s\ndiffers in %q with the changes %q, want %q and one change", text, got, Changes(base, other), want)
		}
	}
}

// TestInvalidFences also checks that no message, and no file in a report, has the password.
func TestInvalidFences(t *testing.T) {
	both := fenced + fenceN1 + fenceN2
	for text, want := range map[string]string{
		fenced + fenceN1: `"fence" needs a device that switches n2 off`,
		both + strings.Replace(fenceN1, "n1", "n9", 1):         `no [[node]] has the name "n9"`,
		both + "[[fence]]\nnode = \"n1\"\n":                    "fence[3].agent: missing",
		strings.Replace(both, "ipmilan", "scsi", 1):            "fence_scsi does not switch the power off",
		strings.Replace(both, "fence_ipmilan", "../bin/sh", 1): "is not a fence agent",
		both + strings.Repeat(fenceN1, 9):                      "more than 9 [[fence]] entries",
		both + `options = { password = "hunter2" }`:            "this is a secret",
		both + `options.community = "hunter2"`:                 "this is a secret",
		both + `options = "password=hunter2"`:                  "want a table",
		both + `options = { password = hunter2 }`:              "not valid TOML",
		both + `password = "hunter2"`:                          "fence[2].password: unknown key",
		both + `secrets = "hunter2"`:                           "want the absolute path of a file",
		both + `secrets = { password = "hunter2" }`:            "want a string, got a table",
		both + `options = { action = "reboot" }`:               "action selects what the agent does",
		both + `options = { version = 1 }`:                     "version selects what the agent does",
		both + `options = { ip = "b\naction=on" }`:             "contains a line break",
		both + "[fencing]\nwindow = \"10s\"":                   "10s ends before fencing may begin",
		fenced + `watchdog = "/etc/passwd"`:                    "is not the path of a device",
		fenced + `watchdog_timeout = "1500ms"`:                 "want whole seconds",
	} {
		_, err := load(write(t, "cssc.toml", text), "n1")
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got+RedactFile(text), "hunter2") {
			t.Errorf("%s\ngot %s\nwant %q and no password", RedactFile(text), got, want)
		}
	}
}

func TestFenceWarnings(t *testing.T) {
	const board = "options = { ip = \"b\" }\n"
	for text, want := range map[string]string{
		fenced + fenceN1 + board + fenceN2 + board:                 "both would switch one machine",
		fenced + fenceN1 + fenceN2 + "[fencing]\nwindow = \"20s\"": "20s may end before every method was tried; set it to 43s",
	} {
		if got := fmt.Sprint(loaded(t, text).Warnings); !strings.Contains(got, want) {
			t.Errorf("warnings %s, want %q", got, want)
		}
	}
	if got := fmt.Sprint(loaded(t, twoNodes+fenceN1).Warnings); strings.Contains(got, "ever fenced") {
		t.Errorf("warnings %s, although the device ends a failed stop", got)
	}
}

func TestReportOmitsFenceOptions(t *testing.T) {
	document, err := json.Marshal(loaded(t, fenced+fenceN1+fenceN2+"options = { odd_name = \"hunter2\" }\n"))
	if err == nil {
		document, err = RedactJSON(document)
	}
	if err != nil || strings.Contains(string(document), "hunter2") || !strings.Contains(string(document), "fence_ipmilan") {
		t.Errorf("got %s, %v; want the agent without the value of the option", document, err)
	}
}

// TestFenceOptionsKeepTheirTextAndTheirHash compares with the shortest form of the same numbers, which all releases hash.
func TestFenceOptionsKeepTheirTextAndTheirHash(t *testing.T) {
	both := fenced + fenceN1 + fenceN2
	c := loaded(t, both+"options = { plug = 1.10, power_wait = 2.0, ipport = 6_23, ssl = false }\n")
	old := loaded(t, both+`options = { plug = "1.1", power_wait = "2", ipport = "623", ssl = "0" }`)
	if got := fmt.Sprint(c.Fences[1].Options); got != "map[ipport:623 plug:1.10 power_wait:2.0 ssl:0]" || len(c.Warnings) > 0 {
		t.Errorf("got %s with the warnings %v, want the numbers as written and no warning", got, c.Warnings)
	}
	if c.Hash != old.Hash || len(Changes(old, c)) != 1 {
		t.Errorf("the hashes are %s and %s, the changes %q; want one hash and one change", c.Hash, old.Hash, Changes(old, c))
	}
}

func TestSecretFenceOptionWithDashesLoadsWithWarning(t *testing.T) {
	for _, name := range []string{"hexadecimal-kg", "secret-key", "snmp_community"} {
		c := loaded(t, fenced+fenceN1+fenceN2+"options."+name+` = "hunter2"`)
		if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0].Text, "this is a secret") {
			t.Errorf("%s: got the warnings %v", name, c.Warnings)
		}
	}
}
