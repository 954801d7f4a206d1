// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRows, controls, isUnsettled, removals, serviceRows } from "../serviceview.js";
import { cluster } from "./status.js";

const member = (unit, target, result = "done") => ({ unit, target, outcome: result });

test("services are in the order of their start, and a node without one is marked", () => {
	const registrations = [{ component: "cache", unit: "cache.service", position: { sequence: "init", level: "1" } }];
	const here = cluster({
		registrations,
		members: [member("db.service", "master-2"), member("b.service", "init-10"), member("a.service", "init-2")],
	});
	const spare = cluster({ node: "n3", role: "spare", members: [member("db.service", "master-2")] });
	const rows = serviceRows(here, [here, spare]);
	assert.deepEqual(
		rows.map((row) => `${row.place}: ${row.name}`),
		["init 1: cache", "init 2: a.service", "init 10: b.service", "master 2: db.service"],
	);
	assert.deepEqual(rows[1].nodes[1], { missing: true });
	assert.equal(rows[3].nodes[0].result.text, "✓ done");
	assert.equal(rows[3].nodes[1].result.text, "–", "the unit of another role counts as idle");
});

test("a callback is missing only where its unit should run", () => {
	const registrations = ["promote", "demote"].map((sequence) => ({
		component: "db",
		unit: "db.service",
		position: { sequence, level: "1" },
	}));
	const other = (node, wanted) => cluster({ node, services: [{ unit: "db.service", wanted }] });
	const here = cluster({ registrations });
	const [row, ...others] = serviceRows(here, [here, other("n2", true), other("n3", false)]);
	assert.deepEqual([row.place, others], ["promote 1, demote 1", []]);
	assert.deepEqual(row.nodes.slice(1), [{ missing: true }, { missing: false }]);
});

test("the plain target of a role follows its last level", () => {
	const here = cluster({ members: [member("a.service", "master"), member("b.service", "master-last")] });
	assert.deepEqual(
		serviceRows(here, [here]).map((row) => row.place),
		["master last", "master"],
	);
});

test("a unit that a run is starting is shown as running", () => {
	const run = { participants: [{ name: "db.service", outcome: "running" }] };
	const here = cluster({
		run,
		members: [member("db.service", "master-2", "waiting"), member("web.service", "master-3", "waiting")],
	});
	const results = serviceRows(here, [here]).map((row) => row.nodes[0].result.text);
	assert.deepEqual(results, ["… running", "· waiting"]);
});

test("each address of a shared unit has a row", () => {
	const unit = "cssc-addresses@master.service";
	const address = (name, state) => ({ name, kind: "address", unit, target: "master", state, wanted: true });
	const services = [address("192.0.2.8/24", "running"), address("192.0.2.9/24", "failed")];
	const here = cluster({ members: [member(unit, "master")], services });
	assert.deepEqual(
		serviceRows(here, [here]).map((row) => `${row.name} ${row.wantedStates}`),
		["192.0.2.8/24 running", "192.0.2.9/24 failed"],
	);
});

test("a unit is shown by its state, and is unknown on a node that does not answer", () => {
	const members = [member("db.service", "master-2"), member("cssc-address@192.0.2.9.service", "master-3")];
	const services = (wanted, state, reason) => [
		{ name: "db.service", kind: "unit", unit: "db.service", target: "master-2", state, reason, wanted },
		{ name: "192.0.2.9/24", kind: "address", unit: members[1].unit, target: "master-3", state: "running", wanted },
	];
	const here = cluster({ members, services: services(true, "stopped", "stopped on request") });
	const vice = cluster({ node: "n2", role: "vice", members, services: services(false, "stopped") });
	const [db, address] = serviceRows(here, [here, vice, { node: "n3", silent: true }]);
	assert.deepEqual(
		db.nodes.map(({ result, reason }) => `${result.text} ${reason}`.trim()),
		["■ stopped stopped on request", "–", "? unknown"],
	);
	assert.equal(`${address.kind} ${address.name}: ${address.nodes[0].result.text}`, "address 192.0.2.9/24: ✓ running");
	const ways = (row, configured, attached) => removals(row, { configured, attached }).map(({ kind }) => kind);
	assert.deepEqual(ways(address, [], []), ["remove-address"]);
	assert.deepEqual(ways(db, ["db.service"], []), ["remove-service"]);
	assert.deepEqual(ways(db, [], ["db.service"]), ["detach"]);
	assert.deepEqual(ways(db, [], []), [], "a unit with WantedBy= stays");
});

const web = { name: "web.service", kind: "unit", unit: "web.service", target: "master-last" };
const verbs = (row, configured) => controls(row, { configured }).map(({ kind }) => kind.replace("-service", ""));

test("a service that is kept stopped has one row, and can only be started", () => {
	const services = [{ ...web, state: "stopped", reason: "by cssc service stop", wanted: false, kept_stopped: true }];
	for (const members of [[], [member(web.unit, "init-1")]]) {
		const here = cluster({ members, services });
		const [row, ...others] = serviceRows(here, [here]);
		assert.deepEqual(others, []);
		assert.equal(
			`${row.place}: ${row.nodes[0].result.text} ${row.nodes[0].reason}`,
			"master last: ■ stopped by cssc service stop",
		);
		assert.deepEqual(verbs(row, [web.unit]), ["start"]);
	}
});

test("the buttons of a service follow its state where it should run", () => {
	const offered = (more, configured = [web.unit]) => {
		const service = { ...web, wanted: true, ...more };
		const members = [member(service.unit, web.target)];
		const vice = cluster({ node: "n2", members, services: [{ ...service, state: "stopped", wanted: false }] });
		return verbs(serviceRows(vice, [cluster({ members, services: [service] }), vice])[0], configured);
	};
	assert.deepEqual(offered({ state: "running" }), ["restart", "stop"]);
	assert.deepEqual(offered({ state: "stopped" }), ["start", "stop"]);
	assert.deepEqual(offered({ state: "failed" }), ["start", "restart", "stop"]);
	assert.deepEqual(offered({ state: "stopped", wanted: false }), ["stop"]);
	assert.deepEqual(offered({ state: "running" }, []), ["restart"], "a unit with WantedBy= cannot be kept stopped");
	assert.deepEqual(offered({ state: "failed", kind: "address" }), []);
	assert.deepEqual(offered({ state: "failed", unit: "cssc-own.service" }), []);
});

test("a check shows its output unless it passes", () => {
	const check = (state) => ({ checks: [{ name: "web", kind: "tcp", target: "[::1]:80", state, output: "<b>no</b>" }] });
	const statuses = [check("failing"), check("passing"), check("idle"), { silent: true }];
	const [row] = checkRows(statuses);
	assert.equal(row.target, "tcp [::1]:80");
	assert.deepEqual(
		row.nodes.map(({ result, reason }) => `${result.text} ${reason}`.trim()),
		["✗ failing <b>no</b>", "✓ passing", "–", "? unknown"],
	);
	assert.equal(isUnsettled({ cluster_services: [], cluster_checks: [{ state: "failing" }] }), false);
	assert.equal(isUnsettled({ cluster_services: [], cluster_checks: [{ state: "unknown" }] }), true);
});
