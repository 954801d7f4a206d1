package resource

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/cssc-ha/cssc/agent/config"
)

// TestOutputIsPrintableAndHasNoSecret passes output byte by byte, so that each secret spans several writes.
func TestOutputIsPrintableAndHasNoSecret(t *testing.T) {
	t.Parallel()
	r := config.Resource{Parameters: map[string]string{"password": "Hunter2", "options": "user=a%Hunter3", "force": "true"}}
	for _, c := range []struct{ input, want, tool string }{
		{"login -pHunter2", "login -p[left out]\n", ""},
		{"true: mount -o user=a%Hunter3", "true: mount -o [parameter options]\n", ""},
		{"Ger\xe4t\x00größer\uffff\n", "Gerät größer\n", ""},
		{strings.Repeat("x", maxLine-3) + "Hunter2\nnext\n", "[overlong line omitted]\nnext\n", ""},
		{"sh: crm_node: command not found\n", "sh: crm_node: command not found\n", "crm_node"},
	} {
		var log strings.Builder
		o := newOutput(&log, r)
		err := o.copyFrom(iotest.OneByteReader(strings.NewReader(c.input)))
		if err != nil || log.String() != c.want || o.missingTool() != c.tool {
			t.Errorf("%.40q: got %.80q, tool %q, %v; want %q, tool %q", c.input, log.String(), o.missingTool(), err, c.want, c.tool)
		}
	}
}
