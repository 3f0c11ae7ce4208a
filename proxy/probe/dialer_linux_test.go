package probe_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/probe"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// fromSource returns every kind of probe for an endpoint at addr, with a source address that has that many ports.
func fromSource(t *testing.T, addr, source string, n int) ([]balancer.Prober, *ports.Set) {
	d := dial.Dialer{Sources: ports.New()}
	d.Sources.Configure([]netip.Addr{netip.MustParseAddr(source)}, n)
	return []balancer.Prober{
		probe.TCP{Dialer: d}, probe.Ping{Dialer: d}, probe.MQTT{Dialer: d}, probe.HTTP{Dialer: d}, probe.GRPC{Dialer: d},
		&probe.EMQX{Dialer: d, Port: portOf(t, addr)},
	}, d.Sources
}

func TestEveryProbeConnectsFromTheSourceAddressAndReleasesItsPort(t *testing.T) {
	const source = "127.0.0.7"
	addr := listen(t, func(c net.Conn) {
		if from := c.RemoteAddr().(*net.TCPAddr).IP.String(); from != source {
			t.Errorf("a probe came from %s", from)
		}
	})
	probers, set := fromSource(t, addr, source, 10)
	for _, p := range probers {
		p.Probe(within(t, patience), addr)
		if pairs := set.Pairs(); len(pairs) != 1 || pairs[0].Used != 0 {
			t.Errorf("%T: source ports %+v", p, pairs)
		}
	}
}

func TestAProbeWithoutASourcePortIsInconclusive(t *testing.T) {
	addr := listen(t, silent)
	probers, _ := fromSource(t, addr, "127.0.0.7", 0)
	for _, p := range probers {
		if err := p.Probe(within(t, patience), addr); !balancer.IsInconclusive(err) {
			t.Errorf("%T: %v", p, err)
		}
	}
}

func TestAProbeResetsAConnectionWhoseCONNECTIsNotAnswered(t *testing.T) {
	ended := make(chan error, 16)
	addr := listen(t, func(c net.Conn) {
		first := make([]byte, 1)
		c.Read(first)
		if _, err := io.Copy(io.Discard, c); first[0] == 0x10 {
			ended <- err
		}
	})
	for timeout := 200 * time.Millisecond; ; timeout *= 2 { // on a busy host the probe may end before it has sent CONNECT
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		probe.MQTT{}.Probe(ctx, addr)
		cancel()
		select {
		case err := <-ended:
			if !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the connection ended with %v", err)
			}
			return
		case <-time.After(timeout):
			if timeout > patience {
				t.Fatal("no CONNECT arrived")
			}
		}
	}
}

func TestGRPCUsesTheTLSOfTheDialler(t *testing.T) {
	server, client := certificate(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(grpc.Creds(credentials.NewTLS(server)))
	served := make(chan struct{})
	go func() { defer close(served); s.Serve(l) }()
	defer func() { s.Stop(); <-served }()
	mustBeAlive(t, probe.GRPC{Dialer: dial.Dialer{TLS: client}}.Probe(within(t, patience), l.Addr().String()))
	stranger := func(host string) *tls.Config { return &tls.Config{ServerName: host} }
	mustFail(t, probe.GRPC{Dialer: dial.Dialer{TLS: stranger}}.Probe(within(t, patience), l.Addr().String()), "no TLS handshake", "unknown authority")
}
