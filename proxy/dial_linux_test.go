package proxy

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/admit"
	"github.com/mqedge/mqedge/proxy/ports"
)

// All of 127.0.0.0/8 is Linux's own.
const here, alsoHere, nowhere = "127.0.0.11", "127.0.0.12", "192.0.2.1"

func fromSources(p Protocol, set *ports.Set) *Settings {
	s := settings(p)
	s.Route.Dialer.Sources = set
	return s
}

// inUse are the ports held, by source, of all endpoints.
func inUse(set *ports.Set) map[string]int {
	out := make(map[string]int)
	for _, p := range set.Pairs() {
		if p.Used > 0 {
			out[p.Source.String()] += p.Used
		}
	}
	return out
}

func wantInUse(t testing.TB, set *ports.Set, want map[string]int) {
	t.Helper()
	if got := inUse(set); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("in use %v, want %v", got, want)
	}
}

// dialThrough returns the endpoint's end of a new connection whose bytes reach it, and
// where it comes from.
func dialThrough(t testing.TB, r *rig, e *endpoint) (conn *net.TCPConn, source string) {
	t.Helper()
	client := r.dial(t)
	conn = e.next(t)
	send(t, client, []byte("hello"))
	receiveText(t, conn, "hello")
	host, _, err := net.SplitHostPort(conn.RemoteAddr().String())
	must.Succeed(t, err)
	return conn, host
}

func TestConnectionsAreSpreadOverTheSourceAddresses(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	_, port, err := net.SplitHostPort(e.addr)
	must.Succeed(t, err)
	for _, addr := range []string{e.addr, "localhost:" + port} {
		set := sourcesOf(100, here, alsoHere)
		r := newRig(t, fromSources(TCP, set), addr)
		came := make(map[string]int)
		var conns []*net.TCPConn
		for range 6 {
			conn, source := dialThrough(t, r, e)
			conns = append(conns, conn)
			came[source]++
		}
		if came[here] != 3 || came[alsoHere] != 3 {
			t.Errorf("%s: they came from %v", addr, came)
		}
		wantInUse(t, set, map[string]int{here: 3, alsoHere: 3})
		for _, c := range conns {
			c.SetLinger(0)
			c.Close()
		}
		testwait.Until(t, "all ports given back", func() bool { return len(inUse(set)) == 0 })
	}
}

func TestWhenASourceIsFullTheNextServesAndThenTheNextEndpoint(t *testing.T) {
	t.Parallel()
	a, b := newEndpoint(t, nil), newEndpoint(t, nil)
	set := sourcesOf(1, here, alsoHere)
	s := fromSources(TCP, set)
	r := newRig(t, inOrder(s, a.addr, b.addr))
	first, source := dialThrough(t, r, a)
	if source != here {
		t.Errorf("the first came from %s", source)
	}
	if _, source = dialThrough(t, r, a); source != alsoHere {
		t.Errorf("the second came from %s", source)
	}
	dialThrough(t, r, b)
	dialThrough(t, r, b)
	receiveEnd(t, r.dial(t))
	line := r.lines(t, 1)[0]
	if line.Reason != "local_limit" || line.Status != 500 {
		t.Errorf("one too many: %+v", line)
	}
	last := r.Stats().LastRefusal
	for _, want := range []string{b.addr, "no source address has a port left", "ip_local_port_range", "source_addresses"} {
		if !strings.Contains(last, want) {
			t.Errorf("the refusal %q does not say %q", last, want)
		}
	}
	for _, ep := range s.Route.Upstream.(*balancer.Pool).Status().Endpoints {
		if ep.FailuresTotal != 0 || ep.Connections != 2 {
			t.Errorf("%+v", ep)
		}
	}
	first.SetLinger(0)
	first.Close()
	testwait.Until(t, "a port of the first endpoint", func() bool { return inUse(set)[here] == 1 }) // the other is that of the second endpoint
	dialThrough(t, r, a)
}

func TestASourceThatTheKernelRefusesIsSkipped(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	set := sourcesOf(100, nowhere, here)
	r := newRig(t, fromSources(TCP, set), e.addr)
	for range 3 {
		if _, source := dialThrough(t, r, e); source != here {
			t.Errorf("came from %s", source)
		}
	}
	wantInUse(t, set, map[string]int{here: 3})
}

func TestWithoutAUsableSourceTheRefusalSaysWhy(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	for source, words := range map[string]string{
		nowhere: "bind: cannot assign requested address (an address in source_addresses is no longer assigned to this host: see `ip address`)",
		"::1":   "no source address is of this endpoint's family (add an address of the endpoint's IP version to the upstream's source_addresses)",
	} {
		set := sourcesOf(100, source)
		r := newRig(t, fromSources(TCP, set), e.addr)
		receiveEnd(t, r.dial(t))
		r.wantRefused(t, "local_limit", 500)
		if last := r.Stats().LastRefusal; !strings.Contains(last, words) {
			t.Errorf("%s: %q does not say %q", source, last, words)
		}
		neverUsable := source != nowhere // A lost address can come back, but no source will ever fit this endpoint.
		if ep := r.pool.Status().Endpoints[0]; (ep.FailuresTotal != 0) != neverUsable {
			t.Errorf("%s: the endpoint has %d failures", source, ep.FailuresTotal)
		}
		wantInUse(t, set, map[string]int{})
	}
	e.wantNoDials(t)
}

func TestTheRefusalOfANameIsThatOfAnAddressOfTheRightFamily(t *testing.T) {
	t.Parallel()
	_, port, err := net.SplitHostPort(testport.Reserve(t))
	must.Succeed(t, err)
	r := newRig(t, fromSources(TCP, sourcesOf(100, here)), "localhost:"+port)
	receiveEnd(t, r.dial(t))
	r.wantRefused(t, "upstream_failed", 502)
}

func TestEveryFailureReleasesThePort(t *testing.T) {
	t.Parallel()
	refused := testport.Reserve(t)
	for name, c := range map[string]struct {
		handle func(*net.TCPConn)
		change func(*Settings)
		reason string
	}{
		"the dial is refused":        {nil, nil, "upstream_failed"},
		"CONNECT is declined":        {answers(connackOf(5, 0x88)), nil, "upstream_declined"},
		"it closes before an answer": {answers(nil), nil, "upstream_failed"},
		"TLS cannot be agreed":       {func(c *net.TCPConn) { c.Write([]byte("no TLS here")) }, func(s *Settings) { s.Route.Dialer.TLS = upstreamTLS(t) }, "upstream_failed"},
		"it is kicked meanwhile":     {func(c *net.TCPConn) { io.Copy(io.Discard, c) }, nil, "kicked"},
	} {
		t.Run(name, func(t *testing.T) {
			addr := refused
			if c.handle != nil {
				addr = newEndpoint(t, c.handle).addr
			}
			set := sourcesOf(100, here, alsoHere)
			s := fromSources(MQTT, set)
			if c.change != nil {
				c.change(s)
			}
			r := newRig(t, s, addr)
			client := r.dial(t)
			send(t, client, connects("device")["5"])
			if c.reason == "kicked" {
				testwait.Until(t, "a port in use", func() bool { return len(inUse(set)) == 1 })
				testwait.Until(t, "the client id", func() bool { return r.Kick("device") == 1 })
			}
			if line := r.lines(t, 1)[0]; line.Reason != c.reason {
				t.Errorf("access log: %+v, want %s", line, c.reason)
			}
			wantInUse(t, set, map[string]int{})
		})
	}
}

func TestAConnectionThatWaitedWhileTheSourcesWereTakenAwayIsServed(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, echo)
	set := sourcesOf(100, here)
	s := fromSources(TCP, set)
	r := newPacedRig(t, s, limit(10, 0), e.addr)
	c := r.dial(t)
	r.awaitWaiting(t, 1)
	set.Configure(nil, 100)
	after := *s
	after.ConnectRate, after.Route.Dialer.Sources = admit.Limit{}, nil
	r.Configure(&after)
	send(t, c, []byte("hello"))
	receiveText(t, c, "hello")
	wantInUse(t, set, map[string]int{})
}

func TestARequestWithoutASourcePortIsALocalLimit(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	r := newWebRig(t, s, newEndpoint(t, nil).addr)
	u := upstreamSettings()
	u.Dialer.Sources = sourcesOf(0, here)
	s.Route.Requests.Configure(u)
	r.do(t, "GET", "/", "")
	if line := r.lines(t, 1)[0]; line.Reason != "local_limit" || line.Status != 500 {
		t.Errorf("access log: %+v", line)
	}
	if e := r.pool.Status().Endpoints[0]; e.FailuresTotal != 0 {
		t.Errorf("the endpoint is blamed: %+v", e)
	}
}
