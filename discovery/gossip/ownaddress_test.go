package gossip

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestTheOnlyAddressThatOthersReachIsTakenAndAChoiceIsLeftToTheOperator(t *testing.T) {
	for name, c := range map[string]struct {
		has   string // interface and address, by turns
		only4 bool
		want  string // the address, or part of the error
	}{
		"one address":                            {"eth0 10.0.0.5", true, "10.0.0.5"},
		"several of one interface":               {"eth0 10.0.0.5 eth0 10.0.0.100", true, "10.0.0.5"},
		"several interfaces":                     {"eth0 10.0.0.5 eth1 10.1.0.5", true, "set gossip.advertise to one of 10.0.0.5 (eth0), 10.1.0.5 (eth1)"},
		"bridges of containers":                  {"docker0 172.17.0.1 br-0123456789ab 172.18.0.1 eth0 10.0.0.5 virbr0 192.168.122.1", true, "10.0.0.5"},
		"a bridge of the host":                   {"br-lan 10.0.0.5 docker0 172.17.0.1", true, "10.0.0.5"},
		"a bridge of containers alone":           {"docker0 172.17.0.1", true, "172.17.0.1"},
		"both families":                          {"eth0 2001:db8::5 eth0 10.0.0.5", false, "10.0.0.5"},
		"IPv6 alone":                             {"eth0 2001:db8::5 eth0 2001:db8::6", false, "2001:db8::5"},
		"IPv6 alone, and a bind address of IPv4": {"eth0 2001:db8::5", true, "gossip.bind: this host has only IPv6 addresses"},
		"none":                                   {"", true, "bring up its network, or set gossip.advertise"},
	} {
		var all []interfaceAddress
		words := strings.Fields(c.has)
		for i := 0; i < len(words); i += 2 {
			all = append(all, interfaceAddress{words[i], netip.MustParseAddr(words[i+1])})
		}
		ip, err := singleAddress(all, c.only4)
		if err != nil && !strings.Contains(err.Error(), c.want) || err == nil && ip.String() != c.want {
			t.Errorf("%s: %v, %v, want %s", name, ip, err, c.want)
		}
	}
}

func TestTheWayToAMemberTellsTheAddressUnlessItIsThisHostsOwnName(t *testing.T) {
	names := map[string]string{"edge-1": "127.0.1.1", "edge-2": "10.0.0.2", "localhost": "127.0.0.1", "127.0.0.1": "127.0.0.1"}
	o := Options{Join: []string{"edge-1:7946", "unknown:7946", "edge-2:7946", "localhost:1", "127.0.0.1:2"}}
	o.resolve = func(_ context.Context, host string) ([]netip.Addr, error) {
		if names[host] == "" {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{netip.MustParseAddr(names[host])}, nil
	}
	var got []string
	for target := range o.routeTargets(t.Context(), true) {
		got = append(got, target)
	}
	if want := "10.0.0.2:7946 127.0.0.1:1 127.0.0.1:2 192.0.2.1:9"; !strings.HasPrefix(strings.Join(got, " "), want) {
		t.Errorf("%v, want %s", got, want)
	}
}
