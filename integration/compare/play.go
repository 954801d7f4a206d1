package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// Prepare builds what the systems need, so that no build disturbs a row.
func Prepare(ctx context.Context, systems []string) error {
	_, err := lab.Prepare(ctx, lab.Trixie, lab.WithRivals)
	for _, system := range systems {
		if err == nil {
			_, err = managerOf(system).tree()
		}
	}

	return err
}

// Play plays a row against the systems, and writes a log for each into a folder below logs. It calls ready when all systems are
// set up, which takes much more CPU time than the steps. An error is a fault of the scenario or the lab, or a system that does not start;
// the outcome then has what was measured.
func Play(ctx context.Context, row Row, systems []string, logs string, ready func()) (Outcome, error) {
	folder := filepath.Join(logs, row.String())
	if err := errors.Join(os.RemoveAll(folder), os.MkdirAll(folder, 0o755)); err != nil {
		ready()

		return nil, err
	}
	outcome, errs := make(Outcome, len(systems)), make([]error, len(systems))
	var settingUp, playing sync.WaitGroup
	settingUp.Add(len(systems))
	for i, system := range systems {
		playing.Go(func() {
			isSetUp := sync.OnceFunc(settingUp.Done)
			defer isSetUp()
			path := filepath.Join(folder, system+".log")
			err := lab.AttemptWithLog(ctx, path, func(ctx context.Context, t lab.TB) {
				o := newObserver(ctx, newSite(t, row, system))
				t.Logf("set up")
				isSetUp()
				settingUp.Wait()
				o.lab.RaisePriority() // or a start of a service would wait for the machines of the next row, which boot now
				result, err := o.play(ctx)
				result.System = system
				if outcome[i] = result; err != nil {
					t.Fatalf("%v", err)
				}
			})
			if err != nil {
				errs[i] = fmt.Errorf("%s with %s: %w\nsee %s", row, system, err, path)
			}
		})
	}
	settingUp.Wait()
	ready()
	playing.Wait()

	return slices.DeleteFunc(outcome, func(r Result) bool { return r.System == "" }), errors.Join(errs...)
}

// player plays the steps on one site.
type player struct {
	*observer

	// fail ends the steps, because one of them has not happened as written.
	fail          context.CancelCauseFunc
	typing        sync.WaitGroup
	stopDownloads context.CancelFunc
	// lastHolder is the holder for a step that finds none.
	lastHolder *lab.Node
}

// lastGrace is how long a command may go on after the end, so that its failure is still seen.
const lastGrace = 2 * time.Second

// play also returns the figures after an error, because lost data counts in any case.
func (o *observer) play(parent context.Context) (Result, error) {
	steps, fail := context.WithCancelCause(parent)
	defer fail(nil)
	watching, endWatching := context.WithCancel(steps)
	defer endWatching()
	typing, endTyping := context.WithCancel(steps)
	defer endTyping()
	p := &player{observer: o, fail: fail, stopDownloads: func() {}, lastHolder: o.servers[0]}
	o.start(watching)
	for _, node := range o.lab.Nodes() {
		o.running.Go(func() { p.bootAfterReboots(watching, node) })
	}
	next := o.begin
	for _, st := range o.row.steps {
		if next = next.Add(st.delay); lab.Pause(steps, time.Until(next)) {
			p.do(watching, typing, st)
		}
	}
	endWatching()
	time.AfterFunc(lastGrace, endTyping)
	p.typing.Wait()
	o.running.Wait()
	for _, node := range o.servers {
		if script := o.manager.commands()["report"]; script != "" {
			output, _, err := o.exec(parent, node, 3*time.Second, script)
			o.logf("%s at the end: %s", node.Name, cmp.Or(output, fmt.Sprint(err)))
		}
	}
	if o.row.has("downloads") && !o.clients[0].hasDownloaded {
		fail(errors.New("no download has begun"))
	}
	result := o.result(parent)
	o.logf("%v", result)

	return result, cmp.Or(context.Cause(steps), o.lateness(), o.checkSpared())
}

// bootAfterReboots is the node's firmware.
func (p *player) bootAfterReboots(ctx context.Context, node *lab.Node) {
	for lab.Pause(ctx, interval) {
		if node.LastExit() == lab.Rebooted {
			p.logf("%s boots again", node.Name)
			if err := node.Start(ctx); err != nil && !node.Running() && ctx.Err() == nil {
				p.fail(fmt.Errorf("boot %s: %w", node.Name, err))
			}
		}
	}
}

func (p *player) do(watching, typing context.Context, st step) {
	nodes := p.resolve(st.nodes)
	p.logf("step %s [%s]", st, names(nodes))
	switch {
	case st.verb == "end" || p.apply(st, nodes):
	case st.verb == "downloads":
		p.startDownloads(watching, st)
	default:
		for _, node := range nodes {
			p.typing.Go(func() { p.command(typing, st, node) })
		}
	}
}

func (p *player) startDownloads(ctx context.Context, st step) {
	p.stopDownloads()
	ctx, p.stopDownloads = context.WithCancel(ctx)
	count, _ := strconv.Atoi(st.rest) // the syntax is checked
	for range count {
		p.running.Go(func() { p.clients[0].download(ctx) })
	}
}

func (p *player) resolve(words []string) (nodes []*lab.Node) {
	if holders := p.holders(p.networks[0]); len(holders) > 0 && !slices.Contains(holders, p.lastHolder) {
		p.lastHolder = holders[0]
	}
	for _, word := range words {
		before := len(nodes)
		for _, node := range p.lab.Nodes() {
			isStandby := node != p.lastHolder && node.Running()
			if word == node.Name || node != p.witness && map[string]bool{"all": true, "holder": node == p.lastHolder, "standby": isStandby}[word] {
				nodes = append(nodes, node)
			}
		}
		if len(nodes) == before {
			p.fail(fmt.Errorf("a step names %s, but there is no such node", word))
		}
	}

	return nodes
}

// Exit statuses of a wrong command line.
const invalidForCssc, invalidForPacemaker, notFound = 2, 64, 127

// command types a step on a node.
func (p *player) command(ctx context.Context, st step, node *lab.Node) {
	script, args := p.manager.commands()[st.verb], strings.Fields(st.rest)
	switch {
	case st.verb != "try" && (!node.Running() || p.isFrozen(node)):
		p.fail(fmt.Errorf("step %q: %s: %w", st, node.Name, errOff))

		return
	case st.verb == "run" || st.verb == "try":
		script, args = st.rest, nil
	case script == "":
		return
	case st.verb == "cssc":
		script, args = "cssc "+st.rest, nil
	case st.verb == "assert":
		p.judge(ctx, st, node, script+st.rest, true)

		return
	case st.verb == "status":
		p.judge(ctx, st, node, script, st.rest == "passes")

		return
	}
	exited := node.Exited()
	output, code, _ := p.exec(ctx, node, time.Hour, script, args...)
	p.logf("%s has ended on %s with status %d: %s", st, node.Name, code, cmp.Or(strings.TrimSpace(output), "no output"))
	// A refusal spares the clients, so that of the work tree must not go unseen.
	mustSucceed := st.verb == "run" || st.isOperation() && !st.mayBeRefused && p.system == Current
	if mustSucceed && code != 0 && !hasEndedWithNode(ctx, code, exited) || st.verb != "try" && isNotUnderstood(code) {
		p.fail(fmt.Errorf("step %q has failed on %s with status %d: %s", st, node.Name, code, output))
	}
}

func isNotUnderstood(code int) bool {
	return slices.Contains([]int{invalidForCssc, invalidForPacemaker, notFound}, code)
}

// hasEndedWithNode reports whether a signal has ended a command because its node went down.
func hasEndedWithNode(ctx context.Context, code int, exited <-chan struct{}) bool {
	if ctx.Err() != nil || code > 0 && code <= 128 {
		return false
	}
	select {
	case <-exited:
		return true
	case <-ctx.Done():
		return false
	}
}

// judge runs a script that tests what cssc says. The step may be the last one, and is not cut off.
func (p *player) judge(ctx context.Context, st step, node *lab.Node, script string, mustPass bool) {
	output, code, err := p.exec(context.WithoutCancel(ctx), node, statusGrace, script)
	switch {
	case err != nil || isNotUnderstood(code):
		p.fail(fmt.Errorf("step %q has got no answer on %s, but status %d: %s", st, node.Name, code, output))
	case (code == 0) != mustPass:
		p.logf("%s does not hold on %s:\n%s", st, node.Name, output)
		p.disagreements.Store(&st, true)
	default:
		p.logf("%s holds on %s:\n%s", st, node.Name, output)
	}
}

var errOff = errors.New("the node is off or frozen")

// exec runs a script on a node that can run one.
func (f *faults) exec(ctx context.Context, node *lab.Node, limit time.Duration, script string, args ...string) (output string, code int, err error) {
	if f.isFrozen(node) || !node.Running() {
		return "", -1, errOff
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	return node.ExecContext(ctx, append([]string{"sh", "-c", script, "sh"}, args...)...)
}
