package nodecheck

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestOneDiskByTwoPaths(t *testing.T) {
	t.Parallel()
	disk, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(disk, link); err != nil {
		t.Fatal(err)
	}
	for group, want := range map[string]int{"": 0, "db": 2} {
		c := &config.Config{Levels: machine.DefaultConfig("n1"), Resources: []config.Resource{
			{Name: "a", Parameters: map[string]string{"device": disk}},
			{Name: "b", Parameters: map[string]string{"device": link}, Group: group},
			{Name: "c", Parameters: map[string]string{"device": "/dev/absent"}, Group: "other"},
		}}
		if got := (Machine{}).Missing(c, needs.Of(c, "n1")); len(got) != want {
			t.Errorf("with b in the group %q: got %v, want %d findings", group, got, want)
		}
	}
}
