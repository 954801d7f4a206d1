package serviceunit

import (
	"strconv"
	"testing"
)

func TestUnitKeepsItsNewestServers(t *testing.T) {
	t.Parallel()
	known := Servers{}
	for i := range MaxServers + 1 {
		known["a"] = known.With("a", Server{Port: 80, Commands: strconv.Itoa(i)})
	}
	known["a"] = known.With("a", Server{Port: 81, Commands: "2"})
	if len(known["a"]) != MaxServers || known.Port("a", "0") != 0 || known.Port("a", "1") != 80 || known.Port("a", "2") != 81 {
		t.Errorf("got %v", known)
	}
}
