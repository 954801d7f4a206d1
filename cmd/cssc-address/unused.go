package main

import (
	"context"
	"errors"
	"fmt"
)

// inUseError says that this node or another machine has the address. --probe exits with a status of its own for it.
type inUseError struct{ error }

func usedBy(hardware string) error {
	return &inUseError{fmt.Errorf("it is used by another machine, %s; remove it there, or take another address", hardware)}
}

// probeUnused returns an *inUseError if a machine has the address, and another error if that cannot be found out. It changes nothing.
// It outlasts an address that cssc has just stopped renewing.
func probeUnused(ctx context.Context, host host) error {
	end := host.now() + int64(lifetime+expiryDelay)
	for {
		user, err := findUser(host)
		switch {
		case user == "":
			return err
		case host.now() >= end || ctx.Err() != nil:
			return usedBy(user)
		}
		host.wait(host.now() + int64(renewInterval))
	}
}

// findUser returns the hardware address of another machine with the address, or "". An answer from the cache of a switch does not count.
func findUser(host host) (string, error) {
	state, err := host.inspect()
	if err != nil {
		return "", err
	}
	if !state.connected {
		return "", errors.New("its interface has no carrier")
	}
	user, err := host.user()
	if errors.Is(err, errThrottled) || err == nil && user == "" { // no client waits, so a slow machine gets more time than before a takeover
		user, err = askEverybody(host)
	}
	if err != nil || user == "" {
		return "", err
	}

	return confirmUser(host, user)
}

// askEverybody sends one probe, and returns the hardware address in a claim, or "".
func askEverybody(host host) (user string, err error) {
	for err = host.ask(everybody, ofFirstProbe); errors.Is(err, errThrottled); err = host.ask(everybody, ofFirstProbe) {
		host.wait(nextMultiple(host.now(), renewInterval/2))
	}
	for end := host.now() + int64(probes*answerTimeout); host.now() < end; {
		host.wait(end)
	}

	return host.heard().user, err
}

// confirmUser returns the hardware address if that machine answers itself, or else "".
func confirmUser(host host, user string) (string, error) {
	for question := newInquiry(user); ; host.wait(max(question.due, host.now()+int64(probeInterval))) {
		switch result, err := question.step(host, ofInquiry); {
		case err != nil, result == unused:
			return "", err
		case result == proxied:
			return "", errors.New("the network answers in place of any machine")
		case result == used:
			return user, nil
		}
	}
}
