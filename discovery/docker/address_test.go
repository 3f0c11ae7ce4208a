package docker

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// container is one as the Engine describes it.
func container(mode string, ports map[string][]portBinding, networks map[string]attachment) details {
	var d details
	d.HostConfig.NetworkMode = mode
	d.NetworkSettings.Ports, d.NetworkSettings.Networks = ports, networks
	return d
}

func TestTheAddressIsWhereOthersReachTheContainer(t *testing.T) {
	bridge := map[string]attachment{"bridge": {IPAddress: "172.17.0.2"}}
	two := map[string]attachment{"b": {IPAddress: "172.18.0.2", GlobalIPv6Address: "fd00::2"}, "a": {IPAddress: "172.19.0.2"}}
	on := func(m ...portBinding) map[string][]portBinding { return map[string][]portBinding{"1883/tcp": m} }
	four, six := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("2001:db8::5")
	own4, own6 := hostAddress{ownIP: four}, hostAddress{ownIP: six}
	host := container("host", nil, nil)
	bound := func(ip string) server {
		return server{port: 1883, ip: netip.MustParseAddr(ip), bindVariable: "VARIABLE"}
	}
	plain := server{port: 1883}
	for name, c := range map[string]struct {
		k       knownContainer
		s       server
		network string
		own     hostAddress
		addr    string
		note    string
		err     string
	}{
		"the host's network":                     {knownContainer{details: host}, plain, "", own4, ":1883", "", ""},
		"the host's network and a host":          {knownContainer{details: host}, plain, "", hostAddress{override: six, ownIP: four}, "[2001:db8::5]:1883", "", ""},
		"the host's network on one address":      {knownContainer{details: host}, bound("10.0.0.6"), "", own4, "10.0.0.6:1883", "", ""},
		"the host's network on every address":    {knownContainer{details: host}, bound("0.0.0.0"), "", own4, ":1883", "", ""},
		"the host's network on loopback":         {knownContainer{details: host}, bound("127.0.0.1"), "", own4, "127.0.0.1:1883", noteLoopback, ""},
		"published":                              {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", "32768"}, portBinding{"::", "32769"}), bridge)}, plain, "", own4, ":32768", "", ""},
		"published, reached over IPv6":           {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", "32768"}, portBinding{"::", "32769"}), bridge)}, plain, "", own6, ":32769", "", ""},
		"published, before the host is known":    {knownContainer{details: container("default", on(portBinding{"::", "32769"}), bridge)}, plain, "", hostAddress{}, ":32769", "", ""},
		"published by Podman":                    {knownContainer{details: container("slirp4netns", on(portBinding{"", "32768"}), nil)}, plain, "", own4, ":32768", "", ""},
		"published with a host":                  {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", "1"}), bridge)}, plain, "", hostAddress{override: netip.MustParseAddr("10.9.9.9"), ownIP: six}, "10.9.9.9:1", "", ""},
		"published for the other family":         {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", "1"}), bridge)}, plain, "", own6, "", "", "port 1883 is not published for the IP version of this host's address 2001:db8::5"},
		"published at one address":               {knownContainer{details: container("bridge", on(portBinding{"10.0.0.6", "1"}), bridge)}, plain, "", own4, "10.0.0.6:1", "", ""},
		"published at one address and loopback":  {knownContainer{details: container("bridge", on(portBinding{"127.0.0.1", "1"}, portBinding{"10.0.0.6", "2"}), bridge)}, plain, "", own4, "10.0.0.6:2", "", ""},
		"published on loopback":                  {knownContainer{details: container("bridge", on(portBinding{"127.0.0.1", "1"}), bridge)}, plain, "", own4, "127.0.0.1:1", noteLoopback, ""},
		"published twice":                        {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", "20"}, portBinding{"0.0.0.0", "3"}), bridge)}, plain, "", own4, ":3", "", ""},
		"published, no port yet":                 {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", ""}), bridge)}, plain, "", own4, "172.17.0.2:1883", "port 1883 is not published", ""},
		"not published":                          {knownContainer{details: container("bridge", on(), bridge)}, plain, "", own4, "172.17.0.2:1883", "its network bridge", ""},
		"on two networks":                        {knownContainer{details: container("a", nil, two)}, plain, "", own4, "172.19.0.2:1883", "its network a", ""},
		"on a network that was named":            {knownContainer{details: container("a", on(portBinding{"0.0.0.0", "1"}), two)}, plain, "b", own4, "172.18.0.2:1883", "", ""},
		"on a network of the right family":       {knownContainer{details: container("a", nil, two)}, plain, "b", own6, "[fd00::2]:1883", "", ""},
		"not on a network that was named":        {knownContainer{details: container("a", nil, two)}, plain, "c", own4, "", "", "it is not attached to the network c (its networks: a, b)"},
		"on none that was named":                 {knownContainer{details: container("a", nil, nil)}, plain, "c", own4, "", "", "its networks: none"},
		"no network":                             {knownContainer{details: container("none", nil, map[string]attachment{"none": {}})}, plain, "", own4, "", "", "it has no network"},
		"no address":                             {knownContainer{details: container("bridge", nil, map[string]attachment{"bridge": {}})}, plain, "", own4, "", "", "publish port 1883, or run it with --network host"},
		"loopback of its own":                    {knownContainer{details: container("bridge", on(portBinding{"0.0.0.0", "1"}), bridge)}, bound("127.0.0.1"), "", own4, "", "", "VARIABLE makes it listen on 127.0.0.1, which is reachable only inside the container: change the value to 0.0.0.0:1883"},
		"the network of one that has the host's": {knownContainer{details: container("container:x", nil, nil), networkOwner: &host}, plain, "", own4, ":1883", "", ""},
		"the network of one that is not there":   {knownContainer{details: container("container:x", nil, nil)}, plain, "", own4, "", "", "it uses the network of another container, which was not found"},
	} {
		p, err := c.k.locate(c.s, c.network, c.own)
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
	d.NetworkSettings.Ports = map[string][]portBinding{"1883/tcp": {{"0.0.0.0", "21883"}}, "28083/tcp": {{"127.0.0.1", "38083"}}}
	k := knownContainer{details: d}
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
		d := container("bridge", map[string][]portBinding{"1883/tcp": {{ip, port}}}, map[string]attachment{"x": {IPAddress: ip, GlobalIPv6Address: own}})
		p, err := (&knownContainer{details: d}).locate(server{port: 1883}, "", hostAddress{ownIP: host})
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
