package shell

import "slices"

// Program is the shell that runs a command which the configuration gives as one text.
const Program = "/bin/sh"

// textVariable has the text of a command until the shell has read it.
const textVariable = "CSSC_COMMAND"

// HideText moves the text of "sh -c TEXT" from the arguments, which every user can read, into a variable, which only the user of the
// process can. It returns any other command as it is.
func HideText(words []string) (arguments, environment []string) {
	isShell := len(words) >= 3 && (words[0] == Program || words[0] == "sh") && words[1] == "-c"
	if !isShell || words[2] == "" || words[2][0] == '-' || words[2][0] == '+' { // those are more options
		return words, nil
	}
	arguments = slices.Clone(words)
	arguments[2] = `eval "unset ` + textVariable + `; $` + textVariable + `"`

	return arguments, []string{textVariable + "=" + words[2]}
}
