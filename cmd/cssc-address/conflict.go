package main

import (
	"errors"
	"fmt"
	"time"
)

const (
	// everybody is the broadcast address, and nobody a locally administered hardware address that no machine has.
	everybody = "ff:ff:ff:ff:ff:ff"
	nobody    = "02:63:73:73:63:00"
	// answerTimeout is the least time that an inquiry waits for an answer.
	answerTimeout = 40 * time.Millisecond
	// leftoverTimeout is the time after which the kernel of the last holder has removed the address, even if it is late.
	leftoverTimeout = 2 * time.Second
)

// verdict is the result of an inquiry.
type verdict int

const (
	// undecided: the inquiry waits for an answer.
	undecided verdict = iota
	// unused: the machine does not answer, so it has removed the address, or the claim came from a cache.
	unused
	// used: the machine itself answers.
	used
	// proxied: the network answers in place of any machine, so its answers prove nothing.
	proxied
)

// inquiry checks a claim to the address without blocking. A switch that suppresses ARP and neighbor discovery answers from its cache,
// with the hardware address of the last holder. So the inquiry probes that machine by unicast. Some switches answer those
// probes, too; unlike a machine, they also answer one that is addressed to nobody.
type inquiry struct {
	// claimant is the hardware address in the claim, and target the destination of the current probe.
	claimant, target string
	// sent counts the probes to target, and due is the time at which the last one counts as unanswered.
	sent int
	due  int64
}

func newInquiry(claimant string) *inquiry { return &inquiry{claimant: claimant, target: claimant} }

// step reads the answers and sends the next probe, if the rate allows it.
func (q *inquiry) step(host host, level urgency) (verdict, error) {
	if host.now() < q.due {
		return undecided, nil
	}
	heard := host.heard()
	switch {
	case q.sent == 0: // these are answers to earlier probes
	case q.target == nobody && heard.isAnswer:
		return proxied, nil
	case q.target != nobody && heard.user != "":
		q.target = nobody
		q.sent = 0
	case q.sent == probes && q.target == nobody:
		return used, nil
	case q.sent == probes:
		return unused, nil
	}
	switch err := host.ask(q.target, level); {
	case errors.Is(err, errThrottled):
		return undecided, nil
	case err != nil:
		return undecided, err
	}
	q.sent++
	q.due = host.now() + int64(answerTimeout)

	return undecided, nil
}

// requireUnused returns an error while another machine may use the address, and how long to try again.
func (h *holder) requireUnused() (limit time.Duration, err error) {
	if h.inquiry == nil {
		user, err := h.findClaimant()
		if err != nil || user == "" {
			return startLimit, err
		}
		h.inquiry = newInquiry(user)
		h.claimant = user
		if h.claimedSince == 0 {
			h.claimedSince = h.host.now()
		}
	}
	conflict := usedBy(h.inquiry.claimant)
	result, err := h.inquiry.step(h.host, ofInquiry)
	if err != nil {
		return startLimit, err
	}
	if result == undecided {
		return startLimit, conflict
	}
	h.inquiry = nil
	switch {
	case result == unused:
	case result == used && !h.force, h.host.now() < h.claimedSince+int64(leftoverTimeout):
		return conflictLimit, conflict
	default:
		h.host.log("the address is added anyway", fmt.Errorf("the network still answers with %s, perhaps from a cache", h.claimant))
	}

	return startLimit, nil
}

// findClaimant probes for the address. If the rate allows no probe for leftoverTimeout, the last master has lost the address in any
// case. It is then added, so that the rate goes to the announcements, and checkUser looks for other machines.
func (h *holder) findClaimant() (string, error) {
	user, err := h.host.user()
	switch {
	case !errors.Is(err, errThrottled):
		return user, err
	case h.claimedSince != 0:
		return h.claimant, nil
	case h.throttledSince == 0:
		h.throttledSince = h.host.now()
	case h.host.now() >= h.throttledSince+int64(leftoverTimeout):
		return "", nil
	}

	return "", err
}

// checkUser looks for another machine that claims the address. The address stays, because clients use it. A claim may have
// misled them, so the address is announced again.
func (h *holder) checkUser() {
	if h.inquiry == nil {
		h.listen()
	}
	if h.inquiry == nil {
		return
	}
	switch result, _ := h.inquiry.step(h.host, ofRoutine); result { // the next step repeats a probe that was not sent
	case undecided:
		return
	case used:
		h.reportUser(h.inquiry.claimant)
	case unused, proxied:
		h.reportUser("")
	}
	h.inquiry = nil
}

// listen begins an inquiry after a claim. Every checkInterval it probes for a user that sends nothing by itself.
func (h *holder) listen() {
	now := h.host.now()
	user := h.host.heard().user
	if user != "" && now >= h.defendAt {
		h.pending = announcements
		h.defendAt = now + int64(checkInterval)
		h.announce()
	}
	switch {
	case user != "" && user != h.reported:
		h.inquiry = newInquiry(user)
	case now < h.checkAt:
	case h.reported != "":
		h.checkAt = now + int64(checkInterval)
		h.inquiry = newInquiry(h.reported)
	case !errors.Is(h.host.ask(everybody, ofRoutine), errThrottled): // after another error, the next check probes again
		h.checkAt = now + int64(checkInterval)
	}
}

// reportUser shows in the status which other machine uses the address, or that none does.
func (h *holder) reportUser(user string) {
	if user == h.reported {
		return
	}
	h.reported = user
	if user == "" {
		h.host.report("")

		return
	}
	err := fmt.Errorf("another machine, %s, uses it, too; remove it there", user)
	h.host.report(err.Error())
	h.host.log("the address stays here", err)
}
