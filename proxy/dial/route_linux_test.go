package dial

import (
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/ports"
)

// inOwnNetwork repeats the calling test in a process with a network namespace that has only loopback. It reports whether this is that process.
func inOwnNetwork(t *testing.T) bool {
	const marker = "MQEDGE_TEST_OWN_NETWORK"
	if os.Getenv(marker) != "" {
		must.Succeed(t, exec.Command("ip", "link", "set", "lo", "up").Run())
		return true
	}
	testneed.Program(t, "ip")
	unshare := testneed.Program(t, "unshare")
	testneed.Feature(t, "namespaces", func() error {
		return exec.Command(unshare, "--net", "sh", "-c", "echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6").Run()
	})
	cmd := exec.Command(unshare, "--net", os.Args[0], "-test.run=^"+t.Name()+"$", "-test.parallel=1")
	cmd.Env = append(os.Environ(), marker+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

func setKernel(t *testing.T, key, value string) {
	t.Helper()
	must.Succeed(t, os.WriteFile("/proc/sys/net/"+key, []byte(value), 0))
}

func turnIPv6Off(t *testing.T) { setKernel(t, "ipv6/conf/all/disable_ipv6", "1") }

// from returns a dialler with these source addresses, for which host has an IPv4 and an IPv6 address.
func from(t *testing.T, sources ...string) *Dialer {
	dns := new(dnsServer)
	dns.set(false, nil, working, "2001:db8::1")
	d := &Dialer{Names: dns.names(), Sources: ports.New()}
	t.Cleanup(d.Names.Close)
	var parsed []netip.Addr
	for _, s := range sources {
		parsed = append(parsed, netip.MustParseAddr(s))
	}
	d.Sources.Configure(parsed, 10)
	return d
}

// wantNoRoute checks that a failure leaves the client its tries, and how it ends the lease.
func wantNoRoute(t *testing.T, reach reachFunc, d *Dialer, addr string, want balancer.Outcome) {
	t.Helper()
	for range 2 { // The second attempt finds the source addresses paused.
		if _, _, err := reach(d, addr); !errors.Is(err, balancer.ErrNoRoute) || Outcome(err) != want {
			t.Errorf("%s: %v, with the outcome %v", addr, err, Outcome(err))
		}
	}
}

func TestWithIPv6OffOnlyIPv6EndpointsAreDown(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	turnIPv6Off(t)
	listen(t, working+":1883")
	eachWay(t, func(t *testing.T, reach reachFunc) {
		for _, sources := range [][]string{nil, {source}, {source, "2001:db8::2"}} {
			wantNoRoute(t, reach, from(t, sources...), "[2001:db8::1]:1883", balancer.ConnectFailed)
			if _, _, err := reach(from(t, sources...), host+":1883"); err != nil {
				t.Errorf("a name with both kinds of addresses, from %v: %v", sources, err)
			}
			if _, _, err := reach(from(t, sources...), host+":1884"); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a name whose IPv4 address refuses, from %v: %v", sources, err)
			}
		}
	})
}

func TestAnEndpointWithoutARouteIsDown(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	eachWay(t, func(t *testing.T, reach reachFunc) {
		wantNoRoute(t, reach, from(t), "[2001:db8::1]:1883", balancer.ConnectFailed)
		wantNoRoute(t, reach, from(t), "192.0.2.1:1883", balancer.ConnectFailed)
		wantNoRoute(t, reach, from(t, source), "[::1]:1883", balancer.ConnectFailed)
	})
}

func TestAnAbsentSourceAddressDoesNotCountAgainstAnEndpoint(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	eachWay(t, func(t *testing.T, reach reachFunc) {
		wantNoRoute(t, reach, from(t, "192.0.2.1"), working+":1883", balancer.Broken)
		wantNoRoute(t, reach, from(t, "192.0.2.1"), host+":1883", balancer.Broken)
	})
}

func TestALackOfPortsDoesNotCountAgainstAnEndpoint(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	listen(t, ":1883")
	eachWay(t, func(t *testing.T, reach reachFunc) {
		// The listener and the clients of the rig use these ports too, but for another destination.
		setKernel(t, "ipv4/ip_local_port_range", "40000 40015")
		for _, test := range []struct {
			addr    string
			sources []string
		}{{working, nil}, {working, []string{source}}, {host, nil}, {host, []string{source}}, {"[::1]", nil}, {"[::1]", []string{"::1"}}} {
			addr := test.addr + ":1883"
			for { // Each dialler is new, so that it is the kernel that runs out of ports.
				c, err := from(t, test.sources...).Dial(t.Context(), addr, nil)
				if err != nil {
					break
				}
				defer c.Reset()
			}
			_, _, err := reach(from(t, test.sources...), addr)
			if !errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, balancer.ErrNoRoute) || Outcome(err) != balancer.Broken {
				t.Errorf("%s from %v: %v, with the outcome %v", addr, test.sources, err, Outcome(err))
			}
		}
	})
}
