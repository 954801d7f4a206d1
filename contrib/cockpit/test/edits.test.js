// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { editArguments } from "../edits.js";
import { outline } from "../steps.js";

test("an edit trims pasted values, omits empty ones, and takes none for a flag", () => {
	const values = { name: " --force ", role: "all", level: " ", check: "http://a/?b c\n", base: 0, yes: true };
	assert.deepEqual(editArguments({ kind: "add-service" }, values), [
		...["service", "add", "--json", "--role=all", "--check=http://a/?b c", "--base=0", "--yes"],
		...["--", "--force"],
	]);
	assert.equal(
		editArguments({ kind: "remove-address", name: "192.0.2.9/24" }, { "dry-run": true }).join(" "),
		"address remove --json --dry-run -- 192.0.2.9/24",
	);
});

test("a restart has a reason, but not the flags of a change of the configuration", () => {
	assert.equal(
		editArguments({ kind: "restart-service", name: "web" }, { reason: "leak", base: 0, yes: true }).join(" "),
		"service restart --json --reason=leak -- web",
	);
});

test("details and warnings of a plan are not steps", () => {
	assert.deepEqual(outline(["demote", "  level 0: stop a", "  level 1: stop b", "warning: a stops", "release"]), {
		steps: [
			{ text: "demote", details: ["level 0: stop a", "level 1: stop b"] },
			{ text: "release", details: [] },
		],
		warnings: ["a stops"],
	});
});
