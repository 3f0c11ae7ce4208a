package docker

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// container is one as the Engine describes it.
func container(mode string, ports map[string][]mapping, networks map[string]attachment) details {
	var d details
	d.HostConfig.NetworkMode = mode
	d.NetworkSettings.Ports, d.NetworkSettings.Networks = ports, networks
	return d
}

func TestTheAddressIsWhereOthersReachTheContainer(t *testing.T) {
	bridge := map[string]attachment{"bridge": {IPAddress: "172.17.0.2"}}
	two := map[string]attachment{"b": {IPAddress: "172.18.0.2", GlobalIPv6Address: "fd00::2"}, "a": {IPAddress: "172.19.0.2"}}
	on := func(m ...mapping) map[string][]mapping { return map[string][]mapping{"1883/tcp": m} }
	four, six := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("2001:db8::5")
	own4, own6 := hostAddress{own: four}, hostAddress{own: six}
	host := container("host", nil, nil)
	bound := func(ip string) server { return server{port: 1883, ip: netip.MustParseAddr(ip), from: "VARIABLE"} }
	plain := server{port: 1883}
	for name, c := range map[string]struct {
		k       inspected
		s       server
		network string
		own     hostAddress
		addr    string
		note    string
		err     string
	}{
		"the host's network":                     {inspected{details: host}, plain, "", own4, ":1883", "", ""},
		"the host's network and a host":          {inspected{details: host}, plain, "", hostAddress{override: six, own: four}, "[2001:db8::5]:1883", "", ""},
		"the host's network on one address":      {inspected{details: host}, bound("10.0.0.6"), "", own4, "10.0.0.6:1883", "", ""},
		"the host's network on every address":    {inspected{details: host}, bound("0.0.0.0"), "", own4, ":1883", "", ""},
		"the host's network on loopback":         {inspected{details: host}, bound("127.0.0.1"), "", own4, "127.0.0.1:1883", noteLoopback, ""},
		"published":                              {inspected{details: container("bridge", on(mapping{"0.0.0.0", "32768"}, mapping{"::", "32769"}), bridge)}, plain, "", own4, ":32768", "", ""},
		"published, reached over IPv6":           {inspected{details: container("bridge", on(mapping{"0.0.0.0", "32768"}, mapping{"::", "32769"}), bridge)}, plain, "", own6, ":32769", "", ""},
		"published, before the host is known":    {inspected{details: container("default", on(mapping{"::", "32769"}), bridge)}, plain, "", hostAddress{}, ":32769", "", ""},
		"published by Podman":                    {inspected{details: container("slirp4netns", on(mapping{"", "32768"}), nil)}, plain, "", own4, ":32768", "", ""},
		"published with a host":                  {inspected{details: container("bridge", on(mapping{"0.0.0.0", "1"}), bridge)}, plain, "", hostAddress{override: netip.MustParseAddr("10.9.9.9"), own: six}, "10.9.9.9:1", "", ""},
		"published for the other family":         {inspected{details: container("bridge", on(mapping{"0.0.0.0", "1"}), bridge)}, plain, "", own6, "", "", "port 1883 is not published for the IP version of this host's address 2001:db8::5"},
		"published at one address":               {inspected{details: container("bridge", on(mapping{"10.0.0.6", "1"}), bridge)}, plain, "", own4, "10.0.0.6:1", "", ""},
		"published at one address and loopback":  {inspected{details: container("bridge", on(mapping{"127.0.0.1", "1"}, mapping{"10.0.0.6", "2"}), bridge)}, plain, "", own4, "10.0.0.6:2", "", ""},
		"published on loopback":                  {inspected{details: container("bridge", on(mapping{"127.0.0.1", "1"}), bridge)}, plain, "", own4, "127.0.0.1:1", noteLoopback, ""},
		"published twice":                        {inspected{details: container("bridge", on(mapping{"0.0.0.0", "20"}, mapping{"0.0.0.0", "3"}), bridge)}, plain, "", own4, ":3", "", ""},
		"published, no port yet":                 {inspected{details: container("bridge", on(mapping{"0.0.0.0", ""}), bridge)}, plain, "", own4, "172.17.0.2:1883", "port 1883 is not published", ""},
		"not published":                          {inspected{details: container("bridge", on(), bridge)}, plain, "", own4, "172.17.0.2:1883", "its network bridge", ""},
		"on two networks":                        {inspected{details: container("a", nil, two)}, plain, "", own4, "172.19.0.2:1883", "its network a", ""},
		"on a network that was named":            {inspected{details: container("a", on(mapping{"0.0.0.0", "1"}), two)}, plain, "b", own4, "172.18.0.2:1883", "", ""},
		"on a network of the right family":       {inspected{details: container("a", nil, two)}, plain, "b", own6, "[fd00::2]:1883", "", ""},
		"not on a network that was named":        {inspected{details: container("a", nil, two)}, plain, "c", own4, "", "", "it is not attached to the network c (its networks: a, b)"},
		"on none that was named":                 {inspected{details: container("a", nil, nil)}, plain, "c", own4, "", "", "its networks: none"},
		"no network":                             {inspected{details: container("none", nil, map[string]attachment{"none": {}})}, plain, "", own4, "", "", "it has no network"},
		"no address":                             {inspected{details: container("bridge", nil, map[string]attachment{"bridge": {}})}, plain, "", own4, "", "", "publish port 1883, or run it with --network host"},
		"loopback of its own":                    {inspected{details: container("bridge", on(mapping{"0.0.0.0", "1"}), bridge)}, bound("127.0.0.1"), "", own4, "", "", "VARIABLE makes it listen on 127.0.0.1, which is reachable only inside the container: change the value to 0.0.0.0:1883"},
		"the network of one that has the host's": {inspected{details: container("container:x", nil, nil), target: &host}, plain, "", own4, ":1883", "", ""},
		"the network of one that is not there":   {inspected{details: container("container:x", nil, nil)}, plain, "", own4, "", "", "it uses the network of another container, which was not found"},
	} {
		p, err := c.k.reach(c.s, c.network, c.own)
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: %+v, %v", name, p, err)
			}
			continue
		}
		if err != nil || p.addr != c.addr || (p.note == "") != (c.note == "") || !strings.Contains(p.note, c.note) {
			t.Errorf("%s: %+v, %v, want %s %s", name, p, err, c.addr, c.note)
		}
	}
}

func TestACheckAsksWhereItsOwnPortIs(t *testing.T) {
	d := emqx("emqx/emqx:5.8.9", "EMQX_DASHBOARD__LISTENERS__HTTP__BIND=28083")
	d.HostConfig.NetworkMode = "bridge"
	d.NetworkSettings.Ports = map[string][]mapping{"1883/tcp": {{"0.0.0.0", "21883"}}, "28083/tcp": {{"127.0.0.1", "38083"}}}
	k := inspected{details: d}
	for check, want := range map[string]string{"emqx": "127.0.0.1:38083", "mqtt": "", "http:28083/status": "127.0.0.1:38083", "none": ""} {
		specs, _, err := parseLabels(map[string]string{"mqedge.service": "emqx", "mqedge.check": check})
		if err != nil {
			t.Fatal(err)
		}
		o, err := k.endpoint(specs[0], hostAddress{})
		if err != nil || o.Check.Addr != want || o.Addr != ":21883" {
			t.Errorf("%s: %+v, %v, want %s", check, o, err, want)
		}
	}
}

func FuzzPublishedPort(f *testing.F) {
	f.Add("0.0.0.0", "32768", "10.0.0.5")
	f.Add("fe80::1%eth0", "1", "2001:db8::1")
	f.Add("", "", "")
	testfuzz.Fuzz(f, func(t *testing.T, ip, port, own string) {
		host, _ := netip.ParseAddr(own)
		d := container("bridge", map[string][]mapping{"1883/tcp": {{ip, port}}}, map[string]attachment{"x": {IPAddress: ip, GlobalIPv6Address: own}})
		p, err := (&inspected{details: d}).reach(server{port: 1883}, "", hostAddress{own: host})
		if err != nil {
			return
		}
		if rest, own := strings.CutPrefix(p.addr, ":"); own {
			if _, err := parsePort(rest); err != nil {
				t.Errorf("%q", p.addr)
			}
		} else if _, err := netip.ParseAddrPort(p.addr); err != nil {
			t.Errorf("%q: %v", p.addr, err)
		}
	})
}
