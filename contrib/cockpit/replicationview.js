// SPDX-License-Identifier: Apache-2.0
// Pure functions from the status to the table of the replicated services.

import { translate as _, format } from "./text.js";

const STEP = 1000;

// lagText formats a number of bytes. A negative one is unknown.
export function lagText(bytes) {
	if (bytes < 0) return "";
	if (bytes < STEP) return `${bytes} B`;
	let [size, prefixes] = [bytes / STEP, "kMGTPE"];
	while (size >= STEP) [size, prefixes] = [size / STEP, prefixes.slice(1)];
	return `${size.toFixed(1)} ${prefixes[0]}B`;
}

function membership(view, replica) {
	if (!view.has_set) return { text: "–" };
	if (replica.excluded && !replica.in_sync) return { text: _("excluded") };
	return replica.in_sync ? { text: _("in sync"), tone: "good" } : { text: _("not in sync"), tone: "warn" };
}

const stateText = (replica) =>
	[
		replica.state,
		replica.freshness === "stale" && _("too old for readers"),
		replica.obstacle && format(_("warning: $0"), replica.obstacle),
	]
		.filter(Boolean)
		.join("; ");

// replicaRows has one row for each component and eligible node.
export const replicaRows = (status) =>
	(status.replication ?? []).flatMap((view) =>
		view.replicas.map((replica) => ({
			component: view.component,
			node: replica.node,
			membership: membership(view, replica),
			lag: lagText(replica.lag_bytes),
			state: stateText(replica),
		})),
	);
