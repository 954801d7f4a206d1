// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine } from "../actions.js";
import { outline } from "../steps.js";

test("an edit trims pasted values, omits empty ones, and takes none for a flag", () => {
	const values = { name: " --force ", role: "all", level: " ", check: "http://a/?b c\n", base: 0 };
	assert.deepEqual(commandLine({ kind: "add-service" }, values), [
		...["service", "add", "--json", "--role=all", "--check=http://a/?b c", "--base=0"],
		...["--", "--force"],
	]);
	assert.equal(
		commandLine({ kind: "remove-address", name: "192.0.2.9/24" }, { "dry-run": true }).join(" "),
		"address remove --json --dry-run -- 192.0.2.9/24",
	);
});

test("a restart has a reason, but not the flags of a change of the configuration", () => {
	assert.equal(
		commandLine({ kind: "restart-service", name: "web" }, { reason: "leak", base: 0 }).join(" "),
		"service restart --json --reason=leak -- web",
	);
});

test("each operation is a command", () => {
	const line = (action, values) => commandLine(action, values).join(" ");
	assert.equal(line({ kind: "make-master", node: "n2" }, { force: false }), "switchover --json --to=n2");
	assert.equal(line({ kind: "reboot", node: "n2" }, { plan: "ab" }), "shutdown --json --plan=ab --reboot -- n2");
	assert.equal(line({ kind: "qualify" }, { node: "n3", group: "db" }), "unlock --json --group=db -- n3");
	assert.equal(line({ kind: "cluster-shutdown" }, { mode: "noboot" }), "shutdown --all --json --noboot");
	assert.equal(line({ kind: "rolling-reboot" }, { force: true }), "reboot --rolling --json --force");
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
