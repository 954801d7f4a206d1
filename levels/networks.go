package levels

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// NetworkView is a node's connection to one of several networks.
type NetworkView struct {
	// Network is 1 for the key address, 2 for the first of more_addresses, and so on.
	Network int    `json:"network"`
	Address string `json:"address"`
	// Silent are the live nodes whose messages reach this node on other networks only. For another node than the one that is
	// asked, it may be incomplete in a large cluster.
	Silent []NodeID `json:"silent,omitempty"`
}

// OwnAddress is an address of a machine, with the length of its network.
type OwnAddress struct {
	Interface string `json:"interface"`
	IP        string `json:"ip"`
}

// SilentPath means that the messages of a node arrive on other networks, but not on this one. Both fields count from 0; From is
// the sender's place in the node table.
type SilentPath struct{ Network, From int }

// PackedPaths is a list of SilentPath as a text, such as "b0b2". Each has a letter for its network, followed by its sender.
type PackedPaths string

// PackSilentPaths sorts and packs the paths.
func PackSilentPaths(paths []SilentPath) PackedPaths {
	slices.SortFunc(paths, func(a, b SilentPath) int { return cmp.Or(a.From-b.From, a.Network-b.Network) })
	var text []byte
	for _, path := range paths {
		text = strconv.AppendInt(append(text, 'a'+byte(path.Network)), int64(path.From), 10)
	}

	return PackedPaths(text)
}

// Shorten returns the first paths that fit into size bytes.
func (p PackedPaths) Shorten(size int) PackedPaths {
	if len(p) <= size {
		return p
	}

	return p[:max(0, strings.LastIndexFunc(string(p[:size+1]), isNetworkLetter))]
}

// Paths returns the paths up to the first invalid one.
func (p PackedPaths) Paths() []SilentPath {
	var paths []SilentPath
	for text := string(p); text != "" && isNetworkLetter(rune(text[0])); {
		rest := strings.TrimLeft(text[1:], "0123456789")
		from, err := strconv.Atoi(text[1 : len(text)-len(rest)])
		if err != nil {
			break
		}
		paths = append(paths, SilentPath{Network: int(text[0] - 'a'), From: from})
		text = rest
	}

	return paths
}

func isNetworkLetter(c rune) bool { return c >= 'a' && c <= 'z' }
