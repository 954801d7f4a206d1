package migrate

import (
	"maps"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestPacemakerMustBeAbleToStopEverything(t *testing.T) {
	t.Parallel()
	const sound = `<pacemaker-result><summary><current_dc present="true"/><cluster_options maintenance-mode="false"/></summary>
		<nodes><node name="n1.example" type="member" maintenance="false" unclean="false"/><node name="n2" type="member"/></nodes>
		<resources><group id="g"><resource id="web" active="true" managed="true" failed="false"><node name="n2"/></resource></group>
		<resource id="idle" active="false" managed="false"/></resources></pacemaker-result>`
	nodes := []levels.NodeID{"n1", "n2", "n3"}
	if err := checkPacemaker([]byte(sound), nodes); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ from, to, want string }{
		{`present="true"`, `present="false"`, "has not elected"},
		{`-mode="false"`, `-mode="true"`, "maintenance mode"},
		{`maintenance="false"`, `maintenance="true"`, "n1.example is in maintenance"},
		{`unclean="false"`, `unclean="true"`, "may fence it"},
		{`"n2" type`, `"n22" type`, "n22 is a node of Pacemaker but not"},
		{`managed="true"`, `managed="false"`, "web is unmanaged"},
		{`failed="false"`, `failed="true"`, "web has failed"},
		{`</nodes>`, ``, "read the output"},
	} {
		err := checkPacemaker([]byte(strings.Replace(sound, c.from, c.to, 1)), nodes)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s: got %v, want %q", c.to, err, c.want)
		}
	}
}

func TestOnlyASinglePromotedInstanceNamesItsNode(t *testing.T) {
	t.Parallel()
	const status = `<pacemaker-result><resources>
<clone><resource id="a" role="Unpromoted"><node name="n1"/></resource><resource id="a" role="Promoted"><node name="n2"/></resource></clone>
<clone><resource id="b:0" role="Master"><node name="n1"/></resource><resource id="b:1" role="Stopped"/></clone>
<clone><resource id="c" role="Promoted"><node name="n1"/></resource><resource id="c" role="Promoted"><node name="n2"/></resource></clone>
</resources></pacemaker-result>`
	if got, want := promotedNodes([]byte(status)), map[string]string{"a": "n2", "b": "n1"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
