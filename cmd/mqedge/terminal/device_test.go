package terminal

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func TestADevicesHistoryFitsInto80ColumnsAndExplainsARepeatedCauseOnce(t *testing.T) {
	var h device.History
	for range 3 {
		h.Add("dev-7", device.End{
			Node: "emqx@10.0.0.11", Time: noon, Address: netip.MustParseAddr("203.0.113.77"), KeepAlive: 60,
			By: mqtt.Broker, Disconnect: mqtt.Disconnect{Sender: mqtt.Broker, Code: 0x95},
		})
	}
	var out strings.Builder
	must.Succeed(t, RenderDeviceHistory(&out, new(h.Report("dev-7", nil, noon)), noon.Add(time.Minute), 80))
	for text, want := range map[string]int{"203.0.113.77": 3, "emqx@10.0.0.11": 3, "DISCONNECT 0x95": 3, "0s/60s": 3, "Packet too large": 1, "dev-7": 0} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", text, got, want, &out)
		}
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if columns(line) > 80 {
			t.Errorf("this line is too wide: %s", line)
		}
	}
}

func TestADevicesHistoryKeepsTheWholeAddressIn80Columns(t *testing.T) {
	for _, address := range []string{"203.100.113.177", "2001:db8:1234:5678:9abc:def0:1234:5678"} {
		for _, node := range []string{"node1", "emqx@emqx-0.emqx-headless.production.svc.cluster.local"} {
			report := device.Report{Since: noon, Events: []device.Event{{
				Kind: device.Ended, Time: noon, Address: netip.MustParseAddr(address), EndedBy: "broker", Silence: 450, KeepAlive: 300,
				Node: node, Reason: "keepalive_timeout",
			}}}
			var out strings.Builder
			must.Succeed(t, RenderDeviceHistory(&out, &report, noon.Add(90*time.Minute), 80))
			lines := strings.Split(strings.TrimSpace(out.String()), "\n")
			if got := lines[len(lines)-1]; !strings.Contains(got, address) || !strings.Contains(got, "keepalive_timeout") || columns(got) > 80 {
				t.Errorf("row = %q, want the address and the reason in 80 columns", got)
			}
		}
	}
}
