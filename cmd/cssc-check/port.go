package main

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/portwatch"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// Addresses and routes follow a new carrier with a delay, so they are read more often after it.
const (
	firstSurveyDelay = 500 * time.Millisecond
	maxSurveyDelay   = 10 * time.Second
)

// portWatch runs the check of a port. One goroutine owns it.
type portWatch struct {
	check   config.HealthCheck
	machine *portwatch.Machine
	link    linkWatch
	// socket is nil while the interface cannot be asked.
	socket  *portSocket
	rateDir string
	hasLink bool
	// surveyAt is when the interface is read again, surveyDelay the time from then to the next reading.
	surveyAt    time.Time
	surveyDelay time.Duration
	// memory is the file through which the watched machines outlast a boot, and saved is its text.
	memory, saved string
	// saving has an element while that file is being written.
	saving chan struct{}
}

// watchPort runs the check of a port until ctx ends, and reports the result after each question.
func (h *host) watchPort(ctx context.Context, order checkwire.Order, report func(checkwire.Result)) {
	w := &portWatch{
		check: order.Check, machine: portwatch.New(order.Check.Interval, order.State == levels.CheckFailing),
		rateDir: h.rateDir, memory: filepath.Join(h.portDir, strings.ReplaceAll(order.Check.Name, "/", "_")), saving: make(chan struct{}, 1),
	}
	defer w.awaitSave()
	defer w.link.close()
	defer func() { w.socket.close() }()
	w.recall()
	for ctx.Err() == nil {
		w.survey()
		pause := time.Until(w.surveyAt)
		if w.socket != nil && w.hasLink {
			pause = w.ask(ctx)
		}
		result := w.machine.Result()
		if w.hasLink && w.socket == nil {
			result = checkwire.Result{State: levels.CheckPassing, Untested: true}
		}
		result.ID = order.ID
		result.Interface = w.link.found
		report(result)
		w.save()
		w.link.wait(ctx, w.check, time.After(pause), w.hasLink)
		w.followLink()
	}
}

// followLink makes a survey due if the link has come or gone.
func (w *portWatch) followLink() {
	if w.link.hasFlipped {
		w.link.hasFlipped = false
		w.surveyAt = time.Time{}
		w.surveyDelay = 0
		w.machine.SetCarrier(false)
	}
}

// survey reads what the kernel knows about the interface, if that is due.
func (w *portWatch) survey() {
	if time.Now().Before(w.surveyAt) {
		return
	}
	w.surveyDelay = min(max(2*w.surveyDelay, firstSurveyDelay), maxSurveyDelay)
	w.surveyAt = time.Now().Add(w.surveyDelay)
	w.hasLink = w.link.check(w.check) == nil
	if w.hasLink {
		w.socket = w.socket.renew(w.link.name(w.check), &w.check, w.rateDir)
	}
	if w.socket != nil { // an answer from before a new carrier must not count after it
		w.socket.receive(w.hear)
	}
	w.machine.SetCarrier(w.hasLink && w.socket != nil)
	if !w.hasLink || w.socket == nil {
		return
	}
	w.machine.SetGateway(w.socket.gateway())
	if w.machine.NeedsMore() {
		w.socket.listNeighbors(w.machine.Learn)
	}
}

// ask sends one question and waits for its answer. It returns the pause before the next one.
func (w *portWatch) ask(ctx context.Context) time.Duration {
	w.socket.hearAll(w.machine.NeedsMore())
	w.socket.receive(w.hear)
	question, exists := w.machine.Next()
	switch {
	case !exists:
		return w.machine.Settle()
	case !w.socket.mayAsk(w.check.ARPRate):
		return w.machine.AnswerTime() / 2
	case !w.socket.send(question):
		w.surveyAt = time.Time{}

		return w.machine.AnswerTime()
	}
	w.machine.Asked(question)
	w.link.wait(ctx, w.check, time.After(w.machine.AnswerTime()), true)
	if w.link.hasFlipped {
		return 0
	}
	w.socket.receive(w.hear)
	before := w.machine.Result()
	pause := w.machine.Settle()
	if before.Failures < w.machine.Result().Failures { // the kernel may know further machines
		w.surveyAt = time.Time{}
	}

	return pause
}

// hear passes a packet on to the machine. Only the target of another node's question is known to exist.
func (w *portWatch) hear(p portPacket) {
	if p.isAnswer {
		w.machine.Answer(p.sender, p.hardware)

		return
	}
	if p.isOfNode {
		w.machine.HearNode(p.hardware, p.target == w.socket.nobody)
	}
	if w.socket.mayLearn(p.sender) {
		w.machine.Learn(p.sender, p.hardware)
	}
	if p.isOfNode && w.socket.mayLearn(p.target) {
		w.machine.Learn(p.target, "")
	}
}

// recall lets a standby find the clients again, with which its kernel has never spoken.
func (w *portWatch) recall() {
	text, _ := os.ReadFile(w.memory) // it is missing at first
	w.saved = string(text)
	w.machine.Recall(lists.FilterMap(strings.Fields(w.saved), func(word string) (netip.Addr, bool) {
		ip, err := netip.ParseAddr(word)

		return ip, err == nil && ip.Is6() == w.check.Network.Addr().Is6() && !slices.Contains(w.check.Ignored, ip)
	}))
}

// save ignores errors, because the machines can be learned again. A disk that hangs must not stop the check.
func (w *portWatch) save() {
	var text strings.Builder
	for _, ip := range w.machine.Watched() {
		text.WriteString(ip.String() + "\n")
	}
	if text.Len() == 0 || text.String() == w.saved || len(w.saving) > 0 {
		return
	}
	w.saved = text.String()
	w.saving <- struct{}{}
	go func() {
		defer func() { <-w.saving }()
		_ = os.Mkdir(filepath.Dir(w.memory), 0o700)
		_ = atomicfile.Write(w.memory, []byte(text.String()), atomicfile.Options{Mode: 0o600})
	}()
}

func (w *portWatch) awaitSave() {
	select {
	case w.saving <- struct{}{}:
	case <-time.After(time.Second):
	}
}
