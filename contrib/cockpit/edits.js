// SPDX-License-Identifier: Apache-2.0
// The actions that edit the configuration of all nodes, and their command lines. actions.js describes the fields.

import { translate as _ } from "./text.js";

const ROLES = {
	master: _("on the master"),
	vice: _("on the vice"),
	all: _("on all nodes"),
	spare: _("on spares"),
	offline: _("on locked nodes"),
};

const roleField = (label, roles) => ({ name: "role", label, options: roles.map((role) => [role, ROLES[role]]) });

// An edit also has a command. Its field "name" is the operand, and each other field a flag.
export const EDITS = {
	"add-service": {
		label: _("Add service"),
		access: "apply",
		command: ["service", "add"],
		fields: [
			{ name: "name", label: _("Unit"), help: _("It must be installed on each node, for example nginx.service.") },
			roleField(_("Runs"), Object.keys(ROLES)),
			{ name: "level", label: _("Level"), isOptional: true, help: _("Optional. The default is the last level.") },
			{ name: "check", label: _("Check"), isOptional: true, help: _("Optional. A URL such as http://localhost/.") },
		],
	},
	"add-address": {
		label: _("Add address"),
		access: "apply",
		command: ["address", "add"],
		fields: [
			{ name: "name", label: _("Address"), help: _("With its prefix length, for example 192.0.2.100/24.") },
			roleField(_("Is active"), ["master", "vice"]),
			{
				name: "interface",
				label: _("Interface"),
				isOptional: true,
				help: _("Optional. The default is the interface in the network of the address."),
			},
		],
	},
	"start-service": { label: _("Start"), access: "apply", command: ["service", "start"] },
	"restart-service": { label: _("Restart"), access: "apply", command: ["service", "restart"], danger: true },
	"stop-service": { label: _("Stop"), access: "apply", command: ["service", "stop"], danger: true },
	"remove-service": { label: _("Remove"), access: "apply", command: ["service", "remove"], danger: true },
	"remove-address": { label: _("Remove"), access: "apply", command: ["address", "remove"], danger: true },
};

// editArguments returns the arguments of cssc. No value can become another flag, and empty ones are left out.
export function editArguments({ kind, name: subject }, { name = subject, ...values }) {
	if (kind === "restart-service") values.base = values.yes = undefined; // it leaves the configuration as it is
	const flags = Object.entries(values)
		.map(([flag, value]) => [flag, value === true ? value : String(value ?? "").trim()])
		.filter(([, value]) => value)
		.map(([flag, value]) => (value === true ? `--${flag}` : `--${flag}=${value}`));
	return [...EDITS[kind].command, "--json", ...flags, "--", name.trim()];
}
