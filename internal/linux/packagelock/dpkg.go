package packagelock

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// debPackage is a paragraph of dpkg's database.
type debPackage string

// readPackages returns the packages by the name of their list of files. dpkg notes a new state in "updates" before it runs a script, and
// moves that journal into "status" now and then.
func readPackages(root fs.FS) map[string]debPackage {
	var journal []string
	names, _ := fs.Glob(root, dpkgDir+"updates/[0-9]*") // the pattern is valid
	for _, name := range names {
		entry, err := fs.ReadFile(root, name)
		if err != nil { // it has just been moved
			journal = nil

			break
		}
		journal = append(journal, string(entry))
	}
	status, _ := fs.ReadFile(root, dpkgDir+"status") // the system may have no dpkg
	packages := map[string]debPackage{}
	for _, entry := range append(strings.Split(string(status), "\n\n"), journal...) {
		name := field(entry, "Package")
		if field(entry, "Multi-Arch") == "same" {
			name += ":" + field(entry, "Architecture")
		}
		if name != "" {
			packages[name] = debPackage(entry)
		}
	}

	return packages
}

// isUnfinished reports whether dpkg has begun to install or upgrade the package. One that is being removed will not run again.
func (p debPackage) isUnfinished() bool {
	words := strings.Fields(field(string(p), "Status"))

	return len(words) == 3 && slices.Contains([]string{"install", "hold"}, words[0]) &&
		slices.Contains([]string{"half-installed", "unpacked", "half-configured"}, words[2])
}

// isAmong reports whether one of the arguments of a command names the package.
func (p debPackage) isAmong(arguments []string) bool {
	name := field(string(p), "Package")

	return slices.Contains(arguments, name) || slices.Contains(arguments, name+":"+field(string(p), "Architecture"))
}

// owns reports whether the package's list has one of the unit files, in any directory, or one of the programs. A list may name a file
// with or without /usr. An essential package has the shell and other tools that only launch a program.
func (p debPackage) owns(list string, unitFiles, programs []string) bool {
	isTool := field(string(p), "Essential") == "yes"
	for file := range strings.SplitSeq(list, "\n") {
		isProgram := func(program string) bool {
			return strings.TrimPrefix(program, "/usr") == strings.TrimPrefix(file, "/usr")
		}
		if slices.Contains(unitFiles, path.Base(file)) || !isTool && slices.ContainsFunc(programs, isProgram) {
			return true
		}
	}

	return false
}

// reconfigured returns the arguments of each dpkg-reconfigure that root runs outside of a container. It runs the scripts of an upgrade, but
// takes no lock of dpkg and changes no state.
func reconfigured(root fs.FS) (arguments []string) {
	processes, _ := fs.ReadDir(root, "proc")
	for _, process := range processes {
		dir := "proc/" + process.Name()
		if name, _ := fs.ReadFile(root, dir+"/comm"); string(name) != "dpkg-reconfigur\n" { // the kernel keeps 15 bytes
			continue
		}
		status, _ := fs.ReadFile(root, dir+"/status") // it may have ended
		if strings.HasPrefix(field(string(status), "Uid"), "0\t") && !strings.Contains(field(string(status), "NSpid"), "\t") {
			line, _ := fs.ReadFile(root, dir+"/cmdline")
			arguments = append(arguments, strings.Split(string(line), "\x00")...)
		}
	}

	return arguments
}

// field returns the value of a line such as "Name: value".
func field(entry, name string) string {
	for line := range strings.Lines(entry) {
		if key, value, _ := strings.Cut(line, ":"); key == name {
			return strings.TrimSpace(value)
		}
	}

	return ""
}
