// Package shell quotes the operands of the commands that messages suggest, so that an operator can paste them.
package shell

import "strings"

// plain has the characters that no common shell treats specially within a word.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%+=:,./_-"

// Quote returns the words as a POSIX shell reads them back, separated by spaces. It quotes only those that need it.
func Quote(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = word
		if word == "" || word[0] == '=' || strings.Trim(word, plain) != "" { // zsh expands a leading "="
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}

	return strings.Join(quoted, " ")
}
