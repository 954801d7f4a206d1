// Command cssc-check runs the checks of a node for the agent, see cssc-check(8).
//
// As cssc-check.service it takes its checks from the connections to its socket (server.go), and exits with the last of them.
// Each check repeats an attempt (runner.go, with a file for each kind), and a pure machine derives the verdict (internal/decide/verdict).
// The check of a port has its own loop and machine (port.go, internal/decide/portwatch).
// Scripts from keepalived run by its rules (script.go), and may stop a stand-in for it (standin.go).
// "cssc-check wait" is the last start command of a service whose check has wait = true (wait.go).
package main
