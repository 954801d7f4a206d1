package units

import "github.com/cssc-ha/cssc/internal/base/names"

// checkDropIn sorts after the drop-ins of administrators, so that the wait follows their start commands.
const checkDropIn = "zz-cssc-check.conf"

// GenerateWaits renders a drop-in for each service whose start ends only when its checks pass. checks maps the services to the
// names of these checks, which need no escape. The keys of the result are paths as in [Generated].
func GenerateWaits(checks map[string][]string) map[string]string {
	out := map[string]string{}
	for service, listed := range checks {
		path := service + ".d/" + checkDropIn
		out[path] = madeFromConfig + ": the start ends when the service answers.\n[Service]\n"
		for _, name := range listed {
			// With "+" the command runs as root and outside the sandbox of the service, as the checker does.
			out[path] += "ExecStartPost=+" + names.ProgramDir + "/" + names.CheckProgram + " wait " + name + "\n"
		}
	}

	return out
}
