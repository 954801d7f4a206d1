// Package resource runs resource agents of the Open Cluster Framework (OCF), as Pacemaker does. cssc-resource
// starts, monitors and stops a resource with it; "cssc verify" and "cssc apply" check the parameters of a resource.
//
// # Model
//
// An agent is a third-party program in /usr/lib/ocf/resource.d. It gets an action as its argument and the parameters
// as environment variables, and answers with its exit status:
//
//	meta-data ──▶ Metadata (parameters, actions, time limits) ──▶ Verify
//	start, monitor, stop, validate-all ──▶ Result
//
// # Guarantees
//
//   - An agent gets neither the environment of this process nor its descriptors, apart from its output.
//   - An agent that exceeds its time limit is ended together with its process group, and Run returns even if the kernel
//     cannot end it.
//   - The size of everything that is read from an agent is bounded.
//   - Neither the log nor a [Result] has the literal value of a secret parameter.
//
// # What is not guaranteed
//
// An agent can leave processes in another process group. They stay in the control group of the unit, also after "su -", and end
// with it. What the agent asks another service to start, such as systemd or a container engine, does not.
//
// # Concurrency
//
// A [Runner] is not safe for concurrent use; the functions are.
//
// # Errors
//
// Result.Err describes what an agent answered, with the name of the exit status and the agent's own reason.
package resource
