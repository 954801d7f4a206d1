// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { lagText, replicaRows } from "../replicationview.js";

test("the lag has a unit, and an unknown one no text", () => {
	assert.deepEqual([-1, 0, 999, 1500, 17e6].map(lagText), ["", "0 B", "999 B", "1.5 kB", "17.0 MB"]);
});

test("each replica has a row, and only a set says who is in sync", () => {
	const replicas = [
		{ node: "n1", in_sync: true, lag_bytes: -1 },
		{ node: "n2", in_sync: false, lag_bytes: 1500, state: "copying", obstacle: "disk full" },
		{ node: "n3", in_sync: false, lag_bytes: 0, excluded: true, freshness: "stale" },
	];
	const texts = (view) =>
		replicaRows({ replication: [{ component: "db", replicas, ...view }] }).map((row) => [
			row.membership.text,
			row.state,
		]);
	assert.deepEqual(texts({ has_set: true }), [
		["in sync", ""],
		["not in sync", "copying; warning: disk full"],
		["excluded", "too old for readers"],
	]);
	assert.equal(texts({ has_set: false })[1][0], "–");
	assert.deepEqual(replicaRows({}), []);
});
