package main

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/edge/doctor"
)

func TestOnlyAPortThatIsAloneOnItsHostIsNamedWithoutAsking(t *testing.T) {
	ips := func(texts ...string) (all []netip.Addr) {
		for _, text := range texts {
			all = append(all, netip.MustParseAddr(text))
		}
		return all
	}
	hosts := []resolvedHost{
		{name: "one.example", port: "1883", v4: ips("10.0.0.1")},
		{name: "10.0.0.1", port: "8083", v4: ips("10.0.0.1")},
		{name: "10.0.0.2", port: "1883", v4: ips("10.0.0.2")},
		{name: "cluster.example", port: "1883", v4: ips("10.0.0.3", "10.0.0.4")},
		{name: "unknown.example", port: "1883"},
	}
	var ports []doctor.NodeSurvey
	for _, h := range hosts {
		ports = append(ports, doctor.NodeSurvey{Address: h.name + ":" + h.port})
	}
	alone, together := splitBySharedHost(t.Logf, ports, hosts)
	if want := []string{"10.0.0.2:1883", "unknown.example:1883"}; !slices.Equal(alone, want) {
		t.Errorf("%q are alone, want %q", alone, want)
	}
	if len(together) != 2 || together[0].Address != ports[0].Address || together[1].Address != ports[1].Address {
		t.Errorf("these share a host: %+v", together)
	}
}
