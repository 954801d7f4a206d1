// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeActions, toolbar } from "../actions.js";
import { fitsGroup, groupRow, parseGroup } from "../groupview.js";
import { attention } from "../view.js";
import { cluster } from "./status.js";

test("the address selects only a possible group", () => {
	assert.equal(parseGroup("db-1"), "db-1");
	for (const text of [undefined, "", "default", "a.b", "--yes", ["a", "b"]]) assert.equal(parseGroup(text), "");
});

test("a group offers no action of the machine", () => {
	const status = cluster({ group: "db" });
	const all = () => [...toolbar(status, () => true), ...nodeActions(status, "n2")];
	const offered = () =>
		all()
			.filter((action) => fitsGroup(action, status))
			.map(({ kind }) => kind);
	assert.ok(all().every((action) => fitsGroup(action, cluster())));
	assert.deepEqual(offered(), ["switchover", "make-master"]);
	status.nodes[1].problem = { kind: "promote-failed" };
	assert.deepEqual(offered(), ["switchover", "make-master", "qualify"]);
	status.nodes[1].qualified = false;
	assert.deepEqual(offered(), ["switchover"]);
});

test("only a group that serves looks good", () => {
	assert.deepEqual(groupRow("db", cluster()).parts[0], { text: "master n1 ready", tone: "good" });
	for (const status of [undefined, cluster({ election: "away" }), cluster({ outage: "db has failed" })])
		assert.equal(groupRow("db", status).parts[0].tone, "bad");
});

test("a command has a button only in its own group", () => {
	const diagnosis = [{ node: "n1", commands: ["cssc sequence retry --group db init"] }];
	assert.deepEqual(attention(cluster({ group: "db", diagnosis }))[0].remedies, [{ kind: "retry", sequence: "init" }]);
	assert.deepEqual(attention(cluster({ diagnosis }))[0].remedies, []);
});
