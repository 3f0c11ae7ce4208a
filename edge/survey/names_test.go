package survey

import (
	"net/netip"
	"slices"
	"testing"
)

func TestOnlyAPortThatIsAloneOnItsHostIsNamedWithoutAsking(t *testing.T) {
	ips := func(texts ...string) (all []netip.Addr) {
		for _, text := range texts {
			all = append(all, netip.MustParseAddr(text))
		}
		return all
	}
	hosts := []Host{
		{Name: "one.example", Port: "1883", V4: ips("10.0.0.1")},
		{Name: "10.0.0.1", Port: "8083", V4: ips("10.0.0.1")},
		{Name: "10.0.0.2", Port: "1883", V4: ips("10.0.0.2")},
		{Name: "cluster.example", Port: "1883", V4: ips("10.0.0.3", "10.0.0.4")},
		{Name: "unknown.example", Port: "1883"},
	}
	var ports []Port
	for _, h := range hosts {
		ports = append(ports, Port{Address: h.Name + ":" + h.Port})
	}
	alone, together := splitBySharedHost(t.Logf, ports, hosts)
	if want := []string{"10.0.0.2:1883", "unknown.example:1883"}; !slices.Equal(alone, want) {
		t.Errorf("%q are alone, want %q", alone, want)
	}
	if len(together) != 2 || together[0].Address != ports[0].Address || together[1].Address != ports[1].Address {
		t.Errorf("these share a host: %+v", together)
	}
}
