//go:build integration

package callbacks_test

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	requestInterval = 100 * time.Millisecond
	// allTiers is the page that needs all parts of a node to be primary.
	allTiers = "the application"
)

// pages returns port and path of the page of each part. A primary answers with its node and term.
func pages() map[string]string {
	return map[string]string{"store": ":8001/", "logic": ":8002/logic", "front": ":8003/front", "gate": ":8003/gate", allTiers: ":8003/"}
}

// startClients requests each page from each node, also from one that the other nodes cannot reach.
func (a *application) startClients() {
	a.HostAddress(a.T)
	a.T.Cleanup(a.checkOnePrimary)
	a.clients = map[string][]*lab.WebClient{}
	for name, page := range pages() {
		for _, node := range a.Members() {
			a.clients[name] = append(a.clients[name], a.StartWebClient(a.T.Context(), a.T, "http://"+node.Address+page, requestInterval))
		}
	}
}

func (a *application) answers(page string) (all []history.Answer) {
	for _, client := range a.clients[page] {
		for _, answer := range client.Answers() {
			if _, err := fmt.Sscan(answer.Node, &answer.Node, &answer.Term); err != nil {
				a.T.Errorf("%s: %v: %v", page, answer, err)
			}
			all = append(all, answer)
		}
	}

	return all
}

// checkOnePrimary fails if a part has answered after its successor, or beside the first unit of the next master.
func (a *application) checkOnePrimary() {
	var masters []history.Record
	if a.group == "" {
		masters = a.Records()
	}
	for page := range pages() {
		if violations := history.CheckAnswers(a.answers(page), masters); len(violations) > 0 {
			a.T.Errorf("two primaries of %s, %d times; first %s", page, len(violations), violations[0])
		}
	}
}

// servers returns the nodes that serve the page now.
func (a *application) servers(page string) []*lab.Node {
	return slices.DeleteFunc(a.Members(), func(node *lab.Node) bool {
		_, ok := a.Get(a.T.Context(), "http://"+node.Address+pages()[page])

		return !ok
	})
}

// awaitServedWithout waits until another node serves through all tiers.
func (a *application) awaitServedWithout(node *lab.Node) {
	a.T.Helper()
	since := lab.Now()
	lab.Eventually(a.T, recoveryTimeout, "service without "+node.Name, func() error {
		for i, other := range a.Members() {
			if other != node && a.clients[allTiers][i].Last().Sent > since {
				return nil
			}
		}

		return errors.New("no other node answers")
	})
}
