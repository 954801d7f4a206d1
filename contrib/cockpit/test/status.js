// SPDX-License-Identifier: Apache-2.0
// Status documents for the tests, as org.cssc.Agent1(5) describes them.

const node = (name, role, more = {}) => ({
	node: name,
	role,
	state: "up",
	eligible: true,
	qualified: true,
	alive: true,
	self: false,
	vote: true,
	reached: "last",
	reached_any: true,
	...more,
});

// cluster returns the status of n1, the master of three nodes in good order.
export const cluster = (more = {}) => ({
	node: "n1",
	cluster: "lab",
	role: "master",
	term: 4,
	master: "n1",
	vice: "n2",
	ready: true,
	master_ready: true,
	quorate: true,
	election: "leading",
	voters: 3,
	voters_heard: 3,
	diagnosis: [],
	problems: [],
	operations: [],
	members: [],
	registrations: [],
	nodes: [node("n1", "master", { self: true }), node("n2", "vice"), node("n3", "spare")],
	...more,
});

export const heldRun = {
	run: 7,
	sequence: "init",
	level: "3",
	top: "4",
	phase: "held",
	reason: "callback cache failed at init:3: disk full",
	cause: "joined as master",
	participants: [
		{ name: "cache", kind: "callback", outcome: "failed", reason: "disk full" },
		{ name: "web.service", kind: "member", outcome: "done" },
	],
};
