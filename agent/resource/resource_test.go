package resource

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// install returns a directory of OCF with agents of the provider test, by their names.
func install(t *testing.T, agents map[string]string) string {
	t.Helper()
	root := t.TempDir()
	folder := filepath.Join(root, "resource.d", "test")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range agents {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	return root
}

func agentText(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("testdata/agent.sh")
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}

// TestVerifyNamesWhatCannotStart
//
// Goal: a resource that cannot start is refused with what to correct, and one that can is accepted, also where the
// description of its agent is wrong.
// Method: one resource for each mistake, with agents that are missing, valid, broken or endless.
func TestVerifyNamesWhatCannotStart(t *testing.T) {
	t.Parallel()
	root := install(t, map[string]string{
		"Web": agentText(t), "Broken": "#!/bin/sh\necho '<resource-agent>'\n", "Refusing": "#!/bin/sh\necho out of order >&2; exit 1\n",
		"Half": "#!/bin/sh\necho '<resource-agent><actions><action name=\"start\"/></actions></resource-agent>'\n", "Endless": "#!/bin/sh\nexec yes\n",
	})
	with := func(pairs ...string) map[string]string {
		all := map[string]string{"do": "true"}
		for i := 0; i < len(pairs); i += 2 {
			all[pairs[i]] = pairs[i+1]
		}

		return all
	}
	for _, c := range []struct {
		agent      string
		parameters map[string]string
		want       string
	}{
		{"test:Web", with("force", "safe", "suffix", "x", "port", "8080", "trace_ra", "1"), ""},
		{"test:Web", with("force", "No"), ""},
		{"test:Web", nil, "do is missing; ocf:test:Web needs it"},
		{"test:Web", with("port", "http"), `port is not valid; ocf:test:Web wants a whole number`},
		{"test:Web", with("force", "perhaps"), `force is not valid; ocf:test:Web wants true or false`},
		{"test:Web", with("prot", "1"), `ocf:test:Web has no parameter prot; did you mean "port"? valid choices: do, force, port, suffix`},
		{"test:Wbe", nil, `did you mean "ocf:test:Web"?`},
		{"heartbeat:web", nil, `did you mean "ocf:test:Web"?`},
		{"heartbeat:Filesystem", nil, "install the package resource-agents on every node that can have the role"},
		{"test:Broken", nil, "ocf:test:Broken meta-data: its description is not valid XML"},
		{"test:Half", nil, `its description has no action "stop"`},
		{"test:Refusing", nil, "ocf:test:Refusing meta-data returned 1 (OCF_ERR_GENERIC), it has failed: out of order"},
		{"test:Endless", nil, "ocf:test:Endless meta-data: its output has more than 1048576 bytes"},
	} {
		loaded := config.Config{Levels: machine.DefaultConfig("n1"), Resources: []config.Resource{{Name: "web", Agent: "ocf:" + c.agent, Parameters: c.parameters}}}
		problems, _ := Verify(t.Context(), root, loaded)
		if c.want == "" && len(problems) == 0 {
			continue
		}
		if len(problems) != 1 || c.want == "" || !strings.Contains(problems[0].String(), c.want) {
			t.Errorf("%s %v: got %q, want one problem: %s", c.agent, c.parameters, problems, c.want)
		}
		loaded.Levels.Eligible = false
		if problems, _ := Verify(t.Context(), root, loaded); len(problems) > 0 {
			t.Errorf("a node without roles needs %s: %q", c.agent, problems)
		}
	}
}

// TestAgentsValidateWhatComesFirst
//
// Goal: the agent's own check warns of what it refuses, but only for a resource that needs no other one, and not if the agent
// has no such check.
// Method: four resources, of which the first ones of two roles are checked.
func TestAgentsValidateWhatComesFirst(t *testing.T) {
	t.Parallel()
	root := install(t, map[string]string{"Web": agentText(t)})
	add := func(name, do string, role levels.Role, level levels.Level) config.Resource {
		return config.Resource{Name: name, Agent: "ocf:test:Web", Target: levels.RoleTarget(role, level), Parameters: map[string]string{"do": do}}
	}
	c := config.Config{Levels: machine.DefaultConfig("n1"), Resources: []config.Resource{
		add("later", "exit 6", levels.RoleMaster, 1), add("first", "echo no disk >&2; exit 6", levels.RoleMaster, 0),
		add("second", "exit 6", levels.RoleMaster, 0), add("vice", "exit 3", levels.RoleVice, 1),
	}}
	got := Validate(t.Context(), root, c)
	if len(got) != 1 || got[0].Key != "resource first parameters" || !strings.HasSuffix(got[0].Text, "a parameter is wrong: no disk") {
		t.Errorf("got %q", got)
	}
}

// TestTimesOfTheAgent
//
// Goal: the times are those that the agent recommends, unless the configuration has others, and a level that is too short
// for them is named.
// Method: an agent with several monitors and ways to write a time.
func TestTimesOfTheAgent(t *testing.T) {
	t.Parallel()
	root := install(t, map[string]string{"Web": agentText(t)})
	a, err := Find(root, "ocf:test:Web")
	if err != nil {
		t.Fatal(err)
	}
	m, err := a.ReadMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		resource config.Resource
		want     Limits
	}{
		{config.Resource{}, Limits{2 * time.Minute, 100 * time.Second, 40 * time.Second, 20 * time.Second}},
		{config.Resource{MonitorDepth: 10}, Limits{2 * time.Minute, 100 * time.Second, time.Minute, 30 * time.Second}},
		{
			config.Resource{StartTimeout: 1, StopTimeout: 2, MonitorTimeout: 3, MonitorInterval: 4}, Limits{1, 2, 3, 4},
		},
	} {
		if got := m.Limits(c.resource); got != c.want {
			t.Errorf("%+v: got %v, want %v", c.resource, got, c.want)
		}
	}
	if got, want := (Metadata{}).Limits(config.Resource{}), (Limits{defaultLimit, defaultLimit, defaultLimit, defaultInterval}); got != want {
		t.Errorf("without a description: %v, want %v", got, want)
	}
	c := config.Config{Levels: machine.DefaultConfig("n1"), Resources: []config.Resource{{Name: "web", Agent: "ocf:test:Web", Parameters: map[string]string{"do": "true"}}}}
	_, warnings := Verify(t.Context(), root, c)
	want := []string{"never promotes it", "the agent may take 2m0s, but promote gives a unit 1m30s", "the agent may take 1m40s, but demote gives"}
	for i, text := range want {
		if len(warnings) != len(want) || !strings.Contains(warnings[i].Text, text) {
			t.Fatalf("warnings %q, want %q", warnings, want)
		}
	}
	c.Levels.Components = map[string]machine.ComponentConfig{"cssc-resource@web.service": {Timeout: 2 * time.Minute}}
	if _, warnings := Verify(t.Context(), root, c); len(warnings) != 1 {
		t.Errorf("with enough time: %q", warnings)
	}
}

// TestAnswersOfAnAgent
//
// Goal: each way in which an agent can end has its meaning, with the reason that the agent gave.
// Method: an agent that executes what the test says.
func TestAnswersOfAnAgent(t *testing.T) {
	t.Parallel()
	root := install(t, map[string]string{"Web": agentText(t), "Lost": "#!/no/shell\n"})
	for _, c := range []struct {
		action, do string
		outcome    Outcome
		want       string
	}{
		{"start", "exit 0", Succeeded, ""},
		{"start", `test "$OCF_RESOURCE_INSTANCE$OCF_RESKEY_CRM_meta_timeout$OCF_RA_VERSION_MAJOR$NOTIFY_SOCKET$GOMAXPROCS" = web200001`, Succeeded, ""},
		{"start", "sleep 300 & exit 0", Succeeded, ""}, // a server that keeps the output open
		{"monitor", "exit 7", Failed, "returned 7 (OCF_NOT_RUNNING), it does not run"},
		{"monitor", "exit 8", Succeeded, ""},
		{"start", "exit 8", Failed, "OCF_RUNNING_MASTER"},
		{"start", "echo ocf-exit-reason:no disk >&2; echo bye >&2; exit 5", Failed, "returned 5 (OCF_ERR_INSTALLED), something that it needs is missing on this node: no disk"},
		{"start", "echo first >&2; printf last >&2; exit 1", Failed, ": last"},
		{"monitor", "exit 42", Unanswered, "returned 42, which is not an OCF exit status"},
		{"monitor", "kill -SEGV $$", Unanswered, "signal: segmentation fault"},
	} {
		a, err := Find(root, "ocf:test:Web")
		if err != nil {
			t.Fatal(err)
		}
		call := Call{Action: c.action, Limit: 20 * time.Second, Resource: config.Resource{Name: "web", Parameters: map[string]string{"do": c.do}}}
		got := NewRunner(a, nil).Run(t.Context(), call)
		if got.Outcome != c.outcome || (got.Err == nil) != (c.want == "") || got.Err != nil && !strings.Contains(got.Err.Error(), c.want) {
			t.Errorf("%s %q: got %v %v, want %v %q", c.action, c.do, got.Outcome, got.Err, c.outcome, c.want)
		}
	}
	lost, err := Find(root, "ocf:test:Lost")
	if err != nil {
		t.Fatal(err)
	}
	if got := NewRunner(lost, nil).Run(t.Context(), Call{Action: "monitor", Limit: time.Minute}); got.Outcome != NotExecuted {
		t.Errorf("an agent without its shell: %v %v", got.Outcome, got.Err)
	}
}

// TestHangingAgentIsEndedWithItsChildren
//
// Goal: an agent that does not answer is ended together with its children, at its time limit or when its caller stops.
// Method: an agent that ignores SIGTERM, as does its child. The end of a pipe that only they write shows their end.
func TestHangingAgentIsEndedWithItsChildren(t *testing.T) {
	t.Parallel()
	root := install(t, map[string]string{"Web": agentText(t)})
	a, err := Find(root, "ocf:test:Web")
	if err != nil {
		t.Fatal(err)
	}
	for _, limit := range []time.Duration{time.Second, time.Hour} {
		pipe := filepath.Join(t.TempDir(), "pipe")
		if err := syscall.Mkfifo(pipe, 0o600); err != nil {
			t.Fatal(err)
		}
		do := "trap '' TERM; exec 3<>" + pipe + "; sleep 300 & wait"
		ctx, stop := context.WithCancel(t.Context())
		if limit == time.Hour {
			time.AfterFunc(time.Second, stop)
		}
		got := NewRunner(a, nil).Run(ctx, Call{Action: "monitor", Limit: limit, Resource: config.Resource{Name: "web", Parameters: map[string]string{"do": do}}})
		stop()
		if got.Outcome != Unanswered || limit < time.Hour && !strings.Contains(got.Err.Error(), "timed out after 1s and was killed") {
			t.Errorf("got %v %v", got.Outcome, got.Err)
		}
		file, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := file.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(file); err != nil {
			t.Errorf("the agent or its child still runs: %v", err)
		}
		_ = file.Close()
	}
}
