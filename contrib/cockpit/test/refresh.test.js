// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { beforeEach, mock, test } from "node:test";
import { refresher } from "../refresh.js";

let busy, hidden, reads, details, refresh;

beforeEach(() => {
	mock.timers.reset();
	mock.timers.enable({ apis: ["setTimeout"] });
	[busy, hidden, reads, details] = [false, false, 0, 0];
	refresh = refresher({
		isHidden: () => hidden,
		draw: async () => {
			reads++;
			return busy;
		},
		drawDetails: () => details++,
	});
});

// pass lets time pass in steps, so that each timer can start the next one.
async function pass(time) {
	for (let left = time; left > 0; left -= 50) {
		mock.timers.tick(50);
		await new Promise(setImmediate);
	}
}

test("many signals lead to one more read, and silence to none", async () => {
	for (let signal = 0; signal < 100; signal++) refresh();
	await pass(10_000);
	assert.deepEqual([reads, details], [2, 1]);
	await pass(3_600_000 / 100);
	assert.deepEqual([reads, details], [2, 1]);
});

test("a run in progress is read once a second until it ends", async () => {
	busy = true;
	refresh();
	await pass(5_000);
	assert.ok(reads >= 4 && reads <= 6, `${reads} reads`);
	assert.ok(details <= 1, `${details} reads of the details`);
	busy = false;
	await pass(5_000);
	const last = [reads, details];
	await pass(10_000);
	assert.deepEqual([reads, details], last);
});

test("a hidden page reads nothing", async () => {
	hidden = true;
	refresh();
	await pass(5_000);
	assert.equal(reads, 0);
	hidden = false;
	refresh();
	await pass(5_000);
	assert.equal(reads, 1);
});

test("a failed read does not end the page", async () => {
	let fails = true;
	const calls = [];
	const failing = refresher({
		isHidden: () => false,
		draw: async () => {
			calls.push(fails);
			if (fails) throw new Error("broken");
		},
		drawDetails: () => {},
	});
	await assert.rejects(failing());
	fails = false;
	failing();
	await pass(1_000);
	assert.deepEqual(calls, [true, false]);
});
