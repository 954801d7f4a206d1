// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import {
	attention,
	busyNodes,
	firstRun,
	guarantee,
	headline,
	isBusy,
	nodeRows,
	operationViews,
	runView,
	showsLevels,
	worstTone,
} from "../view.js";
import { cluster, heldRun } from "./status.js";

const texts = (parts) => parts.map((part) => part.text);

test("the headline names master, vice, term and quorum in the words of cssc status", () => {
	assert.deepEqual(texts(headline(cluster())), ["master n1 ready", "vice n2", "term 4", "quorum 3 of 3"]);
	const cutOff = cluster({ master: "", vice: "", quorate: false, voters_heard: 1 });
	assert.deepEqual(texts(headline(cutOff)), ["no master", "no vice", "term 4", "no quorum, 1 of 3 voters"]);
	assert.equal(headline({ ...cutOff, election: "forming" })[3].text, "no quorum, no vote yet");
	assert.equal(headline({ ...cutOff, votes: 3, nodes: cutOff.nodes.slice(0, 1) })[3].text, "no quorum, 1 of 3 votes");
	assert.deepEqual(headline(cluster({ election: "away" })), []);
});

test("the guarantee has the words of the agent, if that states one", () => {
	assert.equal(guarantee(cluster({ guarantee: { kind: "hold", text: "one master" } })), "guarantee: one master");
	assert.equal(guarantee(cluster()), "");
});

test("a node shows its level and why, from its own document while it is busy", () => {
	const status = cluster();
	Object.assign(status.nodes[1], { alive: false, heard: 5, why: "mute", problem: { kind: "node-silent" } });
	const problem = { kind: "locked", node: "n3", commands: ["cssc unlock n3"] };
	Object.assign(status.nodes[2], { qualified: false, role: "offline", why: "locked", problem });
	const rows = nodeRows(status);
	assert.equal(rows[0].level, "init complete");
	assert.deepEqual([rows[1].state.text, rows[1].level, rows[1].why], ["silent", "", "mute"]);
	assert.deepEqual(rows[2].remedies, [{ kind: "qualify", node: "n3" }]);

	const busy = { ...cluster({ node: "n3" }), run: heldRun };
	const row = nodeRows(cluster(), [busy])[2];
	assert.deepEqual([row.level, row.why], ["init 3 of 4", "held: cache failed"]);
});

test("each problem has the buttons of its commands, whatever its text says", () => {
	const offered = (commands, node = "n1") =>
		attention(cluster({ diagnosis: [{ kind: "other", node, text: "run: cssc sync", commands }] }))[0].remedies;
	assert.deepEqual(offered(undefined), []);
	assert.deepEqual(offered(["journalctl -b -u db", "cssc members", "cssc reload"]), [{ kind: "reload" }]);
	assert.deepEqual(offered(["cssc sequence retry init", "cssc sequence abort init"]), [
		{ kind: "retry", sequence: "init" },
		{ kind: "abort", sequence: "init" },
	]);
	assert.deepEqual(offered(["cssc unlock"]), [{ kind: "qualify", node: undefined }]);
	assert.deepEqual(offered(["cssc start", "cssc unlock n2"], "n2"), [{ kind: "qualify", node: "n2" }]);
});

test("a service can be started from every node", () => {
	const offered = (command, node) => attention(cluster({ diagnosis: [{ node, commands: [command] }] }))[0].remedies;
	for (const node of [undefined, "n1", "n2"])
		assert.deepEqual(offered("cssc service start web", node), [{ kind: "start-service", name: "web" }]);
	assert.equal(offered("cssc service start 'my\\x2ddata.mount'")[0].name, "my\\x2ddata.mount");
	assert.deepEqual(offered("cssc service list"), []);
});

test("attention omits that this node has left", () => {
	assert.deepEqual(attention(cluster({ election: "away", diagnosis: [{ kind: "node-left", text: "gone" }] })), []);
});

test("a run shows which levels are done, and the units whose journal helps", () => {
	const registrations = [{ component: "cache", unit: "cache.service", position: { sequence: "init", level: "3" } }];
	const run = runView(cluster({ run: heldRun, registrations }), true);
	assert.deepEqual(
		run.levels.map((level) => `${level.name} ${level.state}`),
		["0 done", "1 done", "2 done", "3 held", "4 next", "last next"],
	);
	assert.deepEqual(
		run.participants.map((participant) => participant.unit),
		["cache.service", "web.service"],
	);
	assert.equal(runView(cluster(), true), undefined);
});

test("only what changes without signals is read again: no held run, no finished operation", () => {
	const running = { id: 1, kind: "switchover", node: "n1", to: "n3", result: "running" };
	assert.equal(isBusy([cluster()]), false);
	assert.equal(isBusy([cluster({ run: heldRun, operations: [running] })]), false);
	assert.equal(isBusy([cluster({ run: { ...heldRun, phase: "running" } })]), true);
	assert.equal(isBusy([cluster({ operations: [{ ...running, result: "done" }] })]), false);
	assert.deepEqual(busyNodes(cluster({ operations: [running] })), ["n3"]);
	assert.deepEqual(busyNodes(cluster()), []);
});

test("a reboot has its name, and root too", () => {
	const operations = [{ id: 9, kind: "shutdown", mode: "reboot", node: "n1", by: "uid 0 on n2", result: "running" }];
	const [{ title, about }] = operationViews(cluster({ operations }));
	assert.deepEqual([title, about], ["reboot of n1", "requested by root on n2"]);
});

test("the master is not ready during an outage, and a node that was never seen has not left", () => {
	const status = cluster({ outage: "n1: check web fails" });
	Object.assign(status.nodes[1], { alive: false, state: "down", heard: 1, problem: { kind: "node-silent" } });
	Object.assign(status.nodes[2], { alive: false, state: "down", problem: { kind: "node-unseen" } });
	assert.deepEqual(headline(status)[0], { text: "master n1 not serving", tone: "bad" });
	const unanswered = cluster({ outage: "n1: check gateway fails", outage_cause: { kind: "ping", node: "n1" } });
	assert.deepEqual(headline(unanswered)[0], { text: "master n1 may be unreachable", tone: "warn" });
	assert.deepEqual(
		nodeRows(status).map((row) => row.state.text),
		["up", "silent", "unknown"],
	);
});

test("the header is green only while nothing is missing", () => {
	const tone = (more) => worstTone(headline(cluster(more)));
	assert.equal(tone({}), "good");
	assert.equal(tone({ voters_heard: 2 }), "warn");
	assert.equal(tone({ vice: "" }), "warn");
	assert.equal(tone({ vice: "", nodes: cluster().nodes.slice(0, 1) }), "good", "a single node needs no vice");
	assert.equal(tone({ diagnosis: [{ severity: "warning" }] }), "warn");
	assert.equal(tone({ diagnosis: [{ severity: "error" }] }), "bad");
});

test("the time line opens with the newest run in which something has happened", () => {
	const empty = { outcome: "completed", to: "spare", levels: [{ participants: [] }] };
	for (const more of [{ to: "master" }, { outcome: "failed" }, { levels: [{ participants: [{}] }] }]) {
		const older = { ...empty, ...more };
		assert.equal(firstRun([empty, older, { ...older }]), older);
	}
	assert.equal(firstRun([empty, { ...empty }]), empty);
	assert.equal(firstRun([]), undefined);
});

test("levels are shown once one is set, or while a node is busy", () => {
	const idle = [{ level: "init complete" }, { level: "" }];
	const plain = {
		members: [{ target: "master" }, { target: "init-last" }],
		registrations: [{ component: "cssc-groups" }],
	};
	assert.equal(showsLevels(plain, idle), false);
	assert.equal(showsLevels(plain, [...idle, { level: "init 3 of 10" }]), true);
	assert.equal(showsLevels({ members: [{ target: "master-3" }] }, idle), true);
	assert.equal(showsLevels({ registrations: [{ component: "shop" }] }, idle), true);
});
