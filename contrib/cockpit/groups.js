// SPDX-License-Identifier: Apache-2.0
// The table of the groups. The rest of the page shows one of them.

import { element, mark, table, update } from "./dom.js";
import { groupRow } from "./groupview.js";
import { translate as _ } from "./text.js";

// showGroups draws the groups that the status of the default one lists. Read returns the status of a group.
export async function showGroups(cluster, shown, read) {
	const readRow = async ({ name }) => groupRow(name, await read(name).catch(() => undefined));
	const rows = [groupRow("", cluster), ...(await Promise.all((cluster.groups ?? []).map(readRow)))];
	const section = document.getElementById("groups");
	section.hidden = rows.length === 1 && !shown;
	const link = ({ name, group }) =>
		group === shown
			? [name, element("small", {}, _("shown"))]
			: element("a", { href: `#/?group=${name}`, "data-key": `group ${name}` }, name);
	const cells = (row) => [link(row), row.parts.flatMap((part) => [" · ", mark(part)]).slice(1)];
	update(section.querySelector("table"), rows, () => table([_("Group"), _("State")], rows.map(cells)));
}
