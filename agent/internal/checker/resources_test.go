package checker

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestResourcesThatMayWriteAreObserved(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]int{
		"mysql'":                      1,
		"mysql'\ndata = 'replicated'": 0,
		"mysql'\nrole = 'all'":        0,
		"nginx'":                      0,
		"exportfs'":                   0,
		"gcp-vpc-move-vip'":           0,
		"Filesystem'\nparameters = { device = '/dev/sdb' }": 0,
	} {
		c, err := config.Check(t.TempDir(), "[[resource]]\nname = 'a'\nagent = 'ocf:heartbeat:"+entry+"\n")
		if err != nil {
			t.Fatal(err)
		}
		if orders := DataOrders(&c, nil); len(orders) != want {
			t.Errorf("%q: got %v, want %d orders", entry, orders, want)
		}
	}
}
