// Command cssc-agent runs the sequences of one node. It connects the event loop of package agent
// with systemd, logind, the system bus, the other nodes and the disk.
//
//	cssc-agent [flags]   run until SIGTERM; restarting it stops no service
//	cssc-agent leave     for cssc-leave.service: call the callbacks of shut while systemd stops the node
//
// Exit status: 0 after a planned stop, 1 after a failure, 2 for a wrong command line.
package main
