// Package secretarg keeps tokens and passwords from the other users of the machine, who can read the arguments of every process.
package secretarg

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/term"
)

// StandardInput is the value of --token with which a program reads the token, from a prompt on a terminal.
const StandardInput = "-"

// Hide overwrites the values of these flags in the arguments that the kernel shows. os.Args keeps them. It must be the first call of main.
func Hide(flags ...string) {
	shown := os.Args // the runtime does not copy them, so these strings are the memory behind /proc/PID/cmdline
	os.Args = make([]string, len(shown))
	for i, argument := range shown {
		os.Args[i] = strings.Clone(argument)
	}
	for _, value := range valuesOf(shown, flags) {
		memory := unsafe.Slice(unsafe.StringData(value), len(value)) //nolint:gosec // the kernel's copy is writable
		for i := range memory {
			memory[i] = 'x'
		}
	}
}

// valuesOf returns the parts of the arguments that are values of the flags. It accepts one dash too, as the package flag does.
func valuesOf(arguments, flags []string) (values []string) {
	for i, argument := range arguments {
		name, value, hasValue := strings.Cut(argument, "=")
		if !strings.HasPrefix(name, "-") || !slices.Contains(flags, strings.TrimLeft(name, "-")) {
			continue
		}
		if !hasValue && i+1 < len(arguments) && !strings.HasPrefix(arguments[i+1], "--") {
			value = arguments[i+1]
		}
		if value != "" && value != StandardInput {
			values = append(values, value)
		}
	}

	return values
}

// Show returns the text for a command line that may end with a token. A script gets the line as it is. A terminal gets the line that
// prompts, and then the token, because the shell's history and the log of sudo would keep an argument. indent begins each line to copy.
func Show(line, indent string, isTerminal bool) string {
	command, token, hasToken := strings.Cut(line, " --token ")
	if !hasToken || !isTerminal {
		return indent + line
	}

	return indent + command + " --token " + StandardInput + "\n\nIt asks for this token:\n\n" + indent + token
}

// ProtectOutput makes the new file private to which the shell has redirected an output. It leaves a file with content alone, such as a log.
func ProtectOutput(stream any) {
	file, isFile := stream.(*os.File)
	if !isFile {
		return
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() == 0 {
		_ = file.Chmod(info.Mode().Perm() &^ 0o077) // the owner of a file of somebody else has chosen its mode
	}
}

// IsTerminal reports whether an input or an output is a terminal.
func IsTerminal(stream any) bool {
	file, isFile := stream.(*os.File)

	return isFile && term.IsTerminal(int(file.Fd()))
}

// Ask reads a token without echo from standard input, which must be a terminal. After an error it returns "", an invalid token.
func Ask(prompt io.Writer) string {
	_, _ = fmt.Fprint(prompt, "Token: ")
	line, _ := term.ReadPassword(int(os.Stdin.Fd()))
	_, _ = fmt.Fprintln(prompt)

	return string(line)
}
