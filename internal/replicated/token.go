package replicated

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/base/textfile"
)

// EncodeToken returns what another node needs to join, as one word with a checksum.
func EncodeToken(content any) (string, error) {
	text, err := json.Marshal(content)

	return fmt.Sprintf("%s.%08x", base64.RawURLEncoding.EncodeToString(text), crc32.ChecksumIEEE(text)), err
}

// DecodeToken reports whether the token is complete. It ignores white space, which a terminal adds to a long line.
func DecodeToken(text string, content any) bool {
	body, sum, _ := strings.Cut(strings.Join(strings.Fields(text), ""), ".")
	decoded, err := base64.RawURLEncoding.DecodeString(body)

	return err == nil && sum == fmt.Sprintf("%08x", crc32.ChecksumIEEE(decoded)) && json.Unmarshal(decoded, content) == nil
}

const maxTokenInput = 8 << 10

// tokenEndPattern matches a text whose last line has the checksum of a token.
var tokenEndPattern = regexp.MustCompile(`\.(\s*\w){8}.*\n$`)

// GivenToken returns the value of --token, or reads a token without echo if that is empty or "-". It returns "" after an error, which is
// then an invalid token.
func GivenToken(command *cobra.Command, flag string) string {
	switch in := command.InOrStdin(); {
	case flag != "" && flag != secretarg.StandardInput:
		return flag
	case secretarg.IsTerminal(in):
		return secretarg.Ask(command.ErrOrStderr())
	default:
		return readToken(in)
	}
}

// SayJoin prints the line with which another node joins.
func SayJoin(command *cobra.Command, join, token string) {
	Say(command, "%s", secretarg.Show(join+" --token "+token, "  ", secretarg.IsTerminal(command.OutOrStdout())))
}

// readToken reads up to the end of a token, which a mail program may have wrapped. It does not wait for the end of the input.
func readToken(in io.Reader) (text string) {
	lines := bufio.NewReader(textfile.NewReader(io.LimitReader(in, maxTokenInput)))
	for !tokenEndPattern.MatchString(text) {
		line, err := lines.ReadString('\n')
		text += line
		if err != nil {
			break
		}
	}

	return text
}
