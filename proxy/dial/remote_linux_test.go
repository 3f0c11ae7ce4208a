package dial

import (
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
)

func wantSource(t *testing.T, reach reachFunc, d Dialer, addr, want string) {
	t.Helper()
	if local, _, err := reach(&d, addr); err != nil || local.Addr().String() != want {
		t.Errorf("origin %d reached %s from %v with the error %v, want %s", d.origin, addr, local, err, want)
	}
}

func runIP(t *testing.T, args string) {
	t.Helper()
	must.Succeed(t, exec.Command("ip", strings.Fields(args)...).Run())
}

func TestARemoteMQTTClientDoesNotReachALoopbackEndpointFromLocalhost(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	runIP(t, "address add 192.0.2.1/32 dev lo")
	for _, addr := range []string{"127.0.0.1:1883", working + ":1883", "[::1]:1883", "192.0.2.1:1883", "127.0.0.1:5432"} {
		listen(t, addr)
	}
	eachWay(t, func(t *testing.T, reach reachFunc) {
		d := from(t)
		for _, name := range []string{"127.0.0.1", working, "0.0.0.0", "[::ffff:127.0.0.1]", host} {
			wantSource(t, reach, d.For(RemoteMQTT), name+":1883", "127.0.0.2")
			wantSource(t, reach, d.For(RemoteOpaque), name+":1883", "127.0.0.2")
			wantSource(t, reach, d.For(Local), name+":1883", "127.0.0.1")
		}
		wantSource(t, reach, d.For(RemoteMQTT), "127.0.0.1:5432", "127.0.0.2")
		wantSource(t, reach, d.For(RemoteOpaque), "127.0.0.1:5432", "127.0.0.1")
		wantSource(t, reach, d.For(RemoteMQTT), "[::1]:1883", "::1")
		wantSource(t, reach, d.For(RemoteMQTT), "[::]:1883", "::1")
		wantSource(t, reach, d.For(RemoteMQTT), "192.0.2.1:1883", "192.0.2.1")
		wantSource(t, reach, from(t, "127.0.0.1").For(RemoteMQTT), working+":1883", "127.0.0.1")
		d.Proxy = 2
		wantSource(t, reach, d.For(RemoteMQTT), working+":1883", "127.0.0.1")
	})
}

func TestAHostWithASingleLoopbackAddressConnectsRemoteClientsFromAnotherAddress(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	runIP(t, "address delete 127.0.0.1/8 dev lo")
	runIP(t, "address add 127.0.0.1/32 dev lo")
	const addr = "127.0.0.1:1883"
	listen(t, addr)
	eachWay(t, func(t *testing.T, reach reachFunc) {
		for _, nonlocalBind := range []string{"0", "1"} {
			setKernel(t, "ipv4/ip_nonlocal_bind", nonlocalBind)
			remote := from(t).For(RemoteMQTT)
			_, _, err := reach(&remote, addr)
			if err == nil || !strings.Contains(err.Error(), "add 127.0.0.2") || Outcome(err) != balancer.Broken {
				t.Errorf("without another address, the error = %v, want a remedy and no blame", err)
			}
			runIP(t, "address add 192.0.2.1/32 dev lo")
			wantSource(t, reach, remote, addr, "192.0.2.1")
			runIP(t, "address delete 192.0.2.1/32 dev lo")
		}
	})
}

func TestRemoteClientsHaveAllPortsForEachLoopbackEndpoint(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	const available = 16
	setKernel(t, "ipv4/ip_local_port_range", "40000 40015")
	remote := from(t).For(RemoteMQTT)
	for _, addr := range []string{"127.0.0.1:1883", "127.0.0.1:1884"} {
		listen(t, addr)
		for range available {
			c := must.Value(remote.Dial(t.Context(), addr, nil))(t)
			t.Cleanup(func() { c.Reset() })
		}
		_, err := remote.Dial(t.Context(), addr, nil)
		if !errors.Is(err, syscall.EADDRNOTAVAIL) || !strings.Contains(err.Error(), remedySetSources) {
			t.Errorf("the error without a free port = %v, want the remedy for that", err)
		}
	}
}
