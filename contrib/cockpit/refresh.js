// SPDX-License-Identifier: Apache-2.0
// When the page reads: after a signal, once for many signals, and not while it is hidden.

const MIN_INTERVAL = 200; // ms between two reads while signals arrive
const BUSY_INTERVAL = 1000; // while something is in progress whose participants send no signals
const BUSY_READS = 5; // after so many reads, the details are read although something is in progress
const QUIET_TIME = 1500; // after the last change, until the details are read; the agent notices new units within 1 s

const pause = (time) => new Promise((resolve) => setTimeout(resolve, time));

// refresher returns a function to call after each change. Draw reads and shows the status, and returns whether
// something is in progress. DrawDetails shows what takes longer to read.
export function refresher({ isHidden, draw, drawDetails }) {
	let reading = false;
	let changed = false;
	let busyTimer, quietTimer;
	let busyReads = 0;

	return async function refresh() {
		changed = true;
		if (reading || isHidden()) return;
		reading = true;
		clearTimeout(busyTimer);
		clearTimeout(quietTimer);
		let busy = false;
		try {
			while (changed) {
				changed = false;
				busy = await draw();
				await pause(MIN_INTERVAL);
			}
		} finally {
			reading = false;
		}
		if (!busy) {
			quietTimer = setTimeout(drawDetails, QUIET_TIME);
			return;
		}
		busyTimer = setTimeout(refresh, BUSY_INTERVAL);
		if (++busyReads % BUSY_READS === 0) drawDetails();
	};
}
