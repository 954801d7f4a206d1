// SPDX-License-Identifier: Apache-2.0
// The actions that edit the configuration of all nodes. actions.js describes the fields.

import { translate as _ } from "./text.js";

const ROLES = {
	master: _("on the master"),
	vice: _("on the vice"),
	all: _("on all nodes"),
	spare: _("on spares"),
	offline: _("on locked nodes"),
};

const roleField = (label, roles) => ({ name: "role", label, options: roles.map((role) => [role, ROLES[role]]) });

// The field "name" of an edit is the operand of its command, and each other field a flag.
export const EDITS = {
	"add-service": {
		label: _("Add service"),
		access: "apply",
		command: ["service", "add"],
		hasForce: true,
		fields: [
			{ name: "name", label: _("Unit"), help: _("It must be installed on each node, for example nginx.service.") },
			roleField(_("Runs"), Object.keys(ROLES)),
			{ name: "level", label: _("Level"), isOptional: true, help: _("Optional. The default is the last level.") },
			{
				name: "check",
				label: _("Check"),
				isOptional: true,
				help: _("Optional. A URL such as http://localhost/ or tcp://localhost:6379."),
			},
			{
				name: "start-period",
				label: _("Start period"),
				isOptional: true,
				help: _("Optional. How long the check may fail after a start, for example 5m."),
			},
			{
				name: "data",
				label: _("Local files"),
				options: [
					["", _("keep the service on their node")],
					["replicated", _("are replicated")],
					["disposable", _("are disposable")],
				],
			},
		],
	},
	"add-address": {
		label: _("Add address"),
		access: "apply",
		command: ["address", "add"],
		hasForce: true,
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
	"start-service": { label: _("Start"), access: "apply", command: ["service", "start"], hasForce: true },
	"restart-service": { label: _("Restart"), access: "apply", command: ["service", "restart"], danger: true },
	"stop-service": { label: _("Stop"), access: "apply", command: ["service", "stop"], hasForce: true, danger: true },
	"remove-service": {
		label: _("Remove"),
		access: "apply",
		command: ["service", "remove"],
		hasForce: true,
		danger: true,
	},
	"remove-address": {
		label: _("Remove"),
		access: "apply",
		command: ["address", "remove"],
		hasForce: true,
		danger: true,
	},
};
