// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { choices, nodeActions, operationOf, toolbar } from "../actions.js";
import { cluster } from "./status.js";

const kinds = (status, may = () => true) => toolbar(status, may).map((action) => action.kind);
const options = (action, status) => choices(action, status).map((field) => field.options.map(([value]) => value));

test("the toolbar has only what the user may do and what makes sense", () => {
	assert.deepEqual(kinds(cluster()), ["switchover", "pause", "rolling-reboot", "cluster-shutdown"]);
	assert.deepEqual(
		kinds(cluster(), (access) => access === "switchover"),
		["switchover"],
	);
	assert.deepEqual(kinds(cluster({ election: "away" })), []);
	const alone = cluster();
	alone.nodes.length = 1;
	assert.deepEqual(kinds(alone), ["pause"]);
});

test("the row of a node has the actions that fit its state", () => {
	const status = cluster();
	const row = (node) => nodeActions(status, node).map((action) => action.kind);
	assert.deepEqual(row("n1"), ["disqualify", "reboot", "shutdown"]);
	assert.deepEqual(row("n2"), ["make-master", "disqualify", "reboot", "shutdown"]);
	status.nodes[1].qualified = false;
	status.nodes[2].alive = false;
	assert.deepEqual([row("n2"), row("n3")], [["qualify", "reboot", "shutdown"], []]);
	assert.deepEqual(nodeActions(cluster({ election: "away" }), "n1"), []);
});

test("a switchover begins with the vice, other operations with this node", () => {
	assert.deepEqual(options({ kind: "switchover" }, cluster({ vice: "n3" })), [["n3", "n2"]]);
	assert.deepEqual(options({ kind: "shutdown" }, cluster({ node: "n2" })), [
		["n2", "n1", "n3"],
		["poweroff", "noboot"],
	]);
	assert.deepEqual(options({ kind: "qualify", node: "n3" }, cluster()), []);
});

test("a node in a promote back-off can be unlocked", () => {
	const status = cluster();
	Object.assign(status.nodes[1], { why: "promote failed, no role now", problem: { kind: "member-failed" } });
	Object.assign(status.nodes[2], { why: "other words", problem: { kind: "promote-failed" } });
	assert.deepEqual(options({ kind: "qualify" }, status), [["n3"]]);
});

test("requests have the names of the bus interface", () => {
	assert.deepEqual(operationOf({ kind: "reboot" }, { node: "n2" }), { kind: "shutdown", node: "n2", mode: "reboot" });
	assert.deepEqual(operationOf({ kind: "make-master", node: "n3" }, { force: true }), {
		kind: "switchover",
		mode: undefined,
		to: "n3",
		force: true,
	});
});
