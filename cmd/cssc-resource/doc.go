// Command cssc-resource starts, monitors and stops one [[resource]] of the configuration with its resource agent.
//
//	cssc-resource start NAME     start the resource, of cssc-resource@NAME.service
//	cssc-resource stop NAME      stop it, and try again until it is stopped
//	cssc-resource clean-up NAME  the same after a failed start or a killed stop, if anything was started
//	cssc-resource recover NAME   stop it and start it again
//	cssc-resource monitor NAME   monitor it until SIGTERM or a failure, of cssc-monitor@NAME.service
//	cssc-resource probe NAME     record whether it runs outside its unit, of cssc-probe@NAME.service
//	cssc-resource evict NAME     stop it if no unit has started it, of cssc-evict@NAME.service
//	cssc-resource relay NAME     log what its daemons write to the output of the start
//	cssc-resource validate       check the resources on standard input, for "cssc apply"
//
// Two units share the work, so that a killed monitor does not stop the resource, and a failed one lets the agent stop it in
// the order of the levels. docs/resources.md has the rules.
//
// main.go reads the command line, control.go starts and stops, monitor.go decides what a monitor's answer means, and
// record.go keeps what was started, because the configuration may change meanwhile. probe.go handles a resource outside its
// unit, processes.go the processes inside.
//
// Exit status: 0 after success, 1 if the resource cannot be started or has failed, 2 for a wrong command line.
package main
