package units

import (
	"fmt"
	"testing"
)

func TestVirtualServicesNeedAPortAndARealServer(t *testing.T) {
	t.Parallel()
	const table = `IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port Forward Weight ActiveConn InActConn
TCP  C0000264:0050 rr
  -> C0000204:0050      Route   1      0          0
  -> C0000203:0050      Route   1      0          0
TCP  C0000264:0051 rr
  -> C0000203:0051      Route   0      0          0
TCP  C0000264:0052 rr
UDP  C0000264:0035 rr
  -> C0000203:0035      Masq    1      0          0
TCP  C0000265:0000 rr persistent 75000 FFFFFFFF
  -> C0000203:0000      Route   1      0          0
TCP  [2001:0db8:0000:0000:0000:0000:0000:0100]:01BB wlc
  -> [2001:0db8:0000:0000:0000:0000:0000:0003]:01BB      Route   5      0          0
FWM  00000001 rr
  -> C0000203:0000      Route   1      0          0
`
	if got, want := fmt.Sprint(parseVirtualServices(table)), "[192.0.2.100:80 [2001:db8::100]:443]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
