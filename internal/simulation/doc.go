// Package simulation runs whole clusters of the real agent in virtual time, with only its ports faked, and judges them as a
// user would. docs/internals/simulation.md states the invariants.
//
//	history.History ──▶ Run ──▶ faults ───▶ machines: systemd, guard, disks, links, boards ◀── ports ── agent.Agent
//	                     └────▶ operator ─────────────────── commands, status ───────────────────────────────▲
//	                            judge reads the machines ──▶ Violation ──▶ Known.Explains
//	                                                    └──▶ Counts: score, exceptions, situations
//
// The judge reads what the machines do and what is on their disks. It reads a status only to judge that status, and to describe a
// violation that it has found without it.
package simulation
