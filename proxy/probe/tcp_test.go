package probe_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestATCPProbeSendsNothingAndEndsWithFIN(t *testing.T) {
	type heard struct {
		bytes string
		err   error
	}
	ends := make(chan heard, 1)
	addr := listen(t, func(c net.Conn) {
		b, err := io.ReadAll(c)
		ends <- heard{string(b), err}
	})
	mustBeAlive(t, probe.TCP{}.Probe(within(t, patience), addr))
	if got := <-ends; got != (heard{}) {
		t.Errorf("%q, then %v; want nothing, then FIN", got.bytes, got.err)
	}
	mustBeAlive(t, probe.TCP{Dialer: dial.Dialer{Proxy: 2}}.Probe(within(t, patience), addr))
	if got := <-ends; len(got.bytes) != 28 || got.err != nil {
		t.Errorf("%q, then %v; want a header of 28 bytes, then FIN", got.bytes, got.err)
	}
	mustBeAlive(t, probe.TCP{Dialer: dial.Dialer{Proxy: 1}}.Probe(within(t, patience), addr))
	if got := <-ends; len(got.bytes) < 6 || got.bytes[:6] != "PROXY " || got.err != nil {
		t.Errorf("%q, then %v; want a header of version 1, then FIN", got.bytes, got.err)
	}
}

func TestATCPProbeFindsAnEndpointThatClosesAtOnce(t *testing.T) {
	mustDetect(t, probe.TCP{}, listen(t, func(net.Conn) {}), "closes them immediately", "the endpoint closed")
	mustDetect(t, probe.TCP{}, listen(t, reset), "reset by peer")
	greets := listen(t, func(c net.Conn) { io.WriteString(c, "220 hello\r\n") })
	mustBeAlive(t, probe.TCP{}.Probe(within(t, patience), greets))
}

func TestATCPProbeFindsAnEndpointWhoseCertificateIsNotTrusted(t *testing.T) {
	server, client := certificate(t)
	_, stranger := certificate(t)
	for _, proxy := range []byte{0, 2} {
		talk := func(c net.Conn) { silent(tls.Server(c, server)) }
		if proxy != 0 {
			talk = withProxy(talk)
		}
		addr := listen(t, talk)
		mustBeAlive(t, probe.TCP{Dialer: dial.Dialer{Proxy: proxy, TLS: client}}.Probe(within(t, patience), addr))
		mustFail(t, probe.TCP{Dialer: dial.Dialer{Proxy: proxy, TLS: stranger}}.Probe(within(t, patience), addr), "no TLS handshake", "unknown authority")
	}
}

func TestAnEndpointThatRefusesIsDownInAllProbers(t *testing.T) {
	addr := testport.Reserve(t)
	for _, p := range all(t, addr) {
		mustFail(t, p.Probe(within(t, patience), addr), "connection refused")
	}
}

func TestNoProbeOutlivesItsDeadline(t *testing.T) {
	t.Parallel()
	addr := listen(t, silent)
	var probes sync.WaitGroup
	for _, p := range all(t, addr)[1:] { // TCP is content with silence
		probes.Go(func() {
			t.Run(fmt.Sprintf("%T", p), func(t *testing.T) {
				began := time.Now()
				mustFail(t, p.Probe(within(t, 2*time.Second), addr), "i/o timeout")
				if took := time.Since(began); took > 7*time.Second { // without a deadline, a probe waits for at least 7.5 s
					t.Errorf("it took %v, want 2s", took)
				}
			})
		})
	}
	probes.Wait()
}

func TestAProbeThatIsCalledOffSaysSo(t *testing.T) {
	asked := make(chan struct{}, 8)
	addr := listen(t, func(c net.Conn) {
		c.Read(make([]byte, 1))
		asked <- struct{}{}
		silent(c)
	})
	for _, p := range all(t, addr) {
		ctx, cancel := context.WithCancel(context.Background()) // the prober's own bound holds
		if _, quick := p.(probe.TCP); !quick {
			done := make(chan error, 1)
			go func() { done <- p.Probe(ctx, addr) }()
			<-asked
			cancel()
			select {
			case err := <-done:
				if !errors.Is(err, context.Canceled) {
					t.Errorf("%T: %v, want canceled", p, err)
				}
			case <-time.After(patience / 2):
				t.Fatalf("%T goes on", p)
			}
		}
		cancel()
		if err := p.Probe(ctx, addr); !errors.Is(err, context.Canceled) {
			t.Errorf("%T, called off before it began: %v", p, err)
		}
	}
}

// all are the probers, TCP first; the HTTP ones ask at the port of addr.
func all(t *testing.T, addr string) []balancer.Prober {
	_, client := certificate(t)
	return []balancer.Prober{
		probe.TCP{}, probe.Ping{}, probe.Ping{Dialer: dial.Dialer{Proxy: 2, TLS: client}}, probe.MQTT{}, probe.MQTT{Dialer: dial.Dialer{Proxy: 1}}, probe.MQTT{Dialer: dial.Dialer{TLS: client}}, probe.HTTP{}, probe.HTTP{Dialer: dial.Dialer{TLS: client}},
		&probe.EMQX{Port: portOf(t, addr)},
	}
}
