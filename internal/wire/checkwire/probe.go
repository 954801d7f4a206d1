package checkwire

import (
	"cmp"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
)

// KindListener is the kind of an order that runs once, and passes if a socket listens at the IP:port of its target. It makes no
// connection. The output names the process, and [Result.Owner] its unit.
const KindListener = "listener"

// ProbedPort returns the IP address and the port at which a check finds its unit. It returns false if the check names neither an address
// nor localhost, or has probes turned off.
func ProbedPort(check config.HealthCheck) (netip.AddrPort, bool) {
	target := check.Target
	if check.Kind == config.CheckTCP {
		target = "tcp://" + target
	}
	parsed, err := url.Parse(target)
	if err != nil || check.Unit == "" || check.SkipsProbes || check.Kind != config.CheckTCP && check.Kind != config.CheckHTTP {
		return netip.AddrPort{}, false
	}
	host := parsed.Hostname()
	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	ip, _ := netip.ParseAddr(host) // the zero value is not valid
	port, err := strconv.ParseUint(cmp.Or(parsed.Port(), map[string]string{"http": "80", "https": "443"}[parsed.Scheme]), 10, 16)

	return netip.AddrPortFrom(ip, uint16(port)), err == nil && ip.IsValid()
}
