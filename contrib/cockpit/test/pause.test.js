// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeActions, toolbar } from "../actions.js";
import { attention, headline } from "../view.js";
import { cluster } from "./status.js";

const paused = () =>
	cluster({
		pause: { master: "n1", by: "alice on n2", since: "2026-03-01T12:00:00Z", until: "2026-03-01T13:00:00Z" },
		diagnosis: [{ kind: "paused", severity: "warning", text: "the cluster is paused", commands: ["cssc resume"] }],
	});
const kinds = (actions) => actions.map(({ kind }) => kind);

test("a pause is shown, can be ended, and hides what it refuses", () => {
	assert.match(headline(paused()).find(({ text }) => text.startsWith("paused")).text, /^paused until .*\d\d:\d\d/);
	assert.deepEqual(kinds(attention(paused())[0].remedies), ["resume"]);
	assert.deepEqual(kinds(toolbar(paused(), () => true)), ["change-pause", "cluster-shutdown"]);
	assert.deepEqual(kinds(nodeActions(paused(), "n2")), ["reboot", "shutdown"]);
});
