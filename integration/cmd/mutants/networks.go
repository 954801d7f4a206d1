package main

import "context"

const (
	// transportDir is package serfcmm, seen from the election.
	transportDir = "../"
	// transportTests selects its tests of several networks.
	transportTests = "Network|Streams|Copies|FirstAddress|MissingAddresses|TakenPort"
)

// networks returns the bugs of several networks.
func networks() []mutant {
	const sockets, paths, streams = transportDir + "networks.go", transportDir + "peerpaths.go", transportDir + "networkstreams.go"

	return append([]mutant{
		{
			"network-sends-on-one", sockets, "for _, network := range peer.networks {\n\t\t_, err :=",
			"for _, network := range peer.networks[:1] {\n\t\t_, err :=", "the lease ends with the first network",
		},
		{"network-passes-copies", paths, "if p.isCopy(network, hash) {", "if false {", "each copy of a vote costs a write"},
		{
			"network-drops-repetitions", paths, "case p.recent[at].networks&bit == 0:", "default:",
			"without encryption, a repeated message never arrives",
		},
		{
			"network-reports-its-own-source", sockets, "w.deliver(packet, sender.peer.addresses[0])", "w.deliver(packet, from)",
			"a node is not recognized at its address",
		},
		{"network-needs-all-sends", sockets, "if !isSent {", "if failure != nil {", "one dead card makes every send fail"},
		{
			"network-binds-no-missing-address", sockets, "mayBeMissing && errors.Is(err, syscall.EADDRNOTAVAIL)",
			"false && errors.Is(err, syscall.EADDRNOTAVAIL)", "a network is not used at once when its address appears",
		},
		{
			"network-needs-no-address", sockets, "l != nil && !l.wasMissing", "l != nil",
			"a machine with the file of another node goes on the network",
		},
		{
			"network-dials-on-one", streams, "winner := r.dial(peer, order, timeout)", "winner := r.dial(peer, order[:1], timeout)",
			"leases hold, but commands time out",
		},
		{
			"network-forgets-the-detour", streams, "if winner.network != order[0] {", "if false {",
			"every stream waits for a network that works in one direction only",
		},
		{
			"network-resends-nothing", streams, "case <-time.After(resendDelay):\n\t\tcase <-w.stop:", "case <-w.stop:",
			"a command fails if the network is lost between dial and write",
		},
		{
			"network-waits-after-refusal", streams, "time.After(refusedTimeout)", "time.After(timeout)",
			"a request to a stopped agent has an unknown outcome",
		},
	}, silences()...)
}

// silences returns the bugs in the report of a silent network.
func silences() []mutant {
	const paths, watch = transportDir + "peerpaths.go", transportDir + "networkwatch.go"

	return []mutant{
		{
			"network-is-never-silent", paths, "way.isSilent = true\n", "",
			"the spare network has been dead for months",
		},
		{"network-stays-silent", paths, "way.isSilent = false", "_ = way", "a repaired network is still reported"},
		{
			"network-silent-after-a-burst", paths, " && way.lastMissed.Sub(way.firstMissed) >= minMissedTime", "",
			"a few lost packets raise an alert",
		},
		{
			"network-probes-no-node", watch, "due[:min(len(due), maxProbes)]", "due[:0]",
			"a fault between two followers is found late",
		},
	}
}

// runTransportTests runs the tests of package serfcmm for several networks.
func runTransportTests(ctx context.Context, p planted, r *result) {
	p.runPackage(ctx, r, "serfcmm", layer{"tests", []string{"-test.run", transportTests}})
}
