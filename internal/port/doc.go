// Package port has the interfaces through which the agent reaches systemd, the disk and the other nodes.
package port
