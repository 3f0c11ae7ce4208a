package dial

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
)

// All of 127.0.0.0/8 is Linux's own.
const host, source, working = "emqx.test", "127.0.0.11", "127.0.0.21"

// named is an endpoint that is given by name and listens at working, with a dialler that has a source address.
type named struct {
	*Dialer
	dns        *dnsServer
	addr, port string
}

func newNamed(t *testing.T, addresses ...string) *named {
	_, port, err := net.SplitHostPort(listen(t, working+":0").Addr().String())
	must.Succeed(t, err)
	n := &named{dns: new(dnsServer), addr: host + ":" + port, port: port}
	n.dns.set(false, nil, addresses...)
	n.Dialer = &Dialer{Names: n.dns.names(), Sources: ports.New(), Timeout: patience}
	n.Sources.Configure([]netip.Addr{netip.MustParseAddr(source)}, 10)
	t.Cleanup(func() {
		n.Names.Close()
		for _, p := range n.Sources.Pairs() {
			if p.Used != 0 {
				t.Errorf("source ports were not released once: %+v", p)
			}
		}
	})
	return n
}

// age makes the last answer of the resolver that much older.
func (n *named) age(d time.Duration) {
	n.Names.mu.Lock()
	defer n.Names.mu.Unlock()
	e := n.Names.known[host]
	e.queriedAt = e.queriedAt.Add(-d)
}

func (n *named) mustReach(t *testing.T, reach reachFunc) {
	t.Helper()
	local, remote, err := reach(n.Dialer, n.addr)
	if err != nil || remote.Addr().String() != working || local.Addr().String() != source {
		t.Fatalf("connected from %v to %v: %v", local, remote, err)
	}
}

func TestEveryAddressOfANameIsTried(t *testing.T) {
	eachWay(t, func(t *testing.T, reach reachFunc) {
		n := newNamed(t, "::1", "127.0.0.22", "127.0.0.23", "::ffff:"+working) // another family, refused, silent, mapped
		testport.Silent(t, "127.0.0.23:"+n.port)
		n.mustReach(t, reach)
	})
}

func TestTheLastKnownAddressIsUsedWhileTheResolverFails(t *testing.T) {
	eachWay(t, func(t *testing.T, reach reachFunc) {
		n := newNamed(t, working)
		for range 3 {
			n.mustReach(t, reach)
			n.dns.set(false, errors.New("server misbehaving"))
			n.age(cacheTTL)
		}
	})
}

func TestANameIsResolvedAgainWhenItsAddressesFail(t *testing.T) {
	for _, old := range [][]string{{"127.0.0.22"}, {"127.0.0.22", "127.0.0.23"}} {
		eachWay(t, func(t *testing.T, reach reachFunc) {
			n := newNamed(t, old...)
			if _, _, err := reach(n.Dialer, n.addr); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Fatalf("before the update: %v", err)
			}
			n.dns.set(false, nil, working)
			n.age(failureTTL)
			n.mustReach(t, reach)
		})
	}
}

func TestASourceAddressThatTheKernelRefusesIsSkipped(t *testing.T) {
	eachWay(t, func(t *testing.T, reach reachFunc) {
		n := newNamed(t, working)
		n.Sources.Configure([]netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr(source)}, 10) // bind fails for the first
		n.mustReach(t, reach)
	})
}

func TestTheTimeoutEndsADialAndCountsAgainstTheEndpoint(t *testing.T) {
	eachWay(t, func(t *testing.T, reach reachFunc) {
		n := newNamed(t, "127.0.0.23")
		testport.Silent(t, "127.0.0.23:"+n.port)
		_, err := n.Names.lookup(t.Context(), host, cacheTTL) // so that the resolver cannot be too slow
		must.Succeed(t, err)
		n.Timeout = 50 * time.Millisecond
		for _, addr := range []string{"127.0.0.23:" + n.port, n.addr} {
			if _, _, err := reach(n.Dialer, addr); err == nil || Outcome(err) != balancer.ConnectFailed {
				t.Errorf("%s: %v", addr, err)
			}
			n.age(cacheTTL)
		}
	})
}

func TestAHandshakeThatTimesOutIsResetAndCountsAgainstTheEndpoint(t *testing.T) {
	eachWay(t, func(t *testing.T, reach reachFunc) {
		hung := listen(t, "127.0.0.1:0")
		d := newNamed(t).Dialer
		d.TLS = func(host string) *tls.Config { return &tls.Config{ServerName: host} }
		for d.Timeout = 50 * time.Millisecond; ; d.Timeout *= 2 { // on a busy host it may end before the handshake
			_, _, err := reach(d, hung.Addr().String())
			if err == nil || Outcome(err) != balancer.ConnectFailed {
				t.Fatalf("the result is %v", err)
			}
			hung.SetDeadline(time.Now().Add(d.Timeout))
			c, err := hung.Accept()
			if err != nil {
				continue
			}
			n, err := io.Copy(io.Discard, c)
			c.Close()
			if errors.Is(err, syscall.ECONNRESET) {
				return
			}
			if n > 0 {
				t.Fatalf("the connection ended with %v", err)
			}
		}
	})
}

func TestWithoutLoopsAnAbortResetsOnlyAConnectionThatIsNotCommitted(t *testing.T) {
	endpoint := listen(t, "127.0.0.1:0")
	inSetup := setups(t, 0)
	for _, committed := range []bool{false, true} {
		inSetup(func(r *relay.Relay, client *relay.Conn) {
			c, _, err := new(Dialer).Open(r, client, endpoint.Addr().String(), nil)
			if err != nil {
				t.Error(err)
				return
			}
			if committed {
				c.Commit()
			}
			client.Abort()
		})
		c, err := endpoint.Accept()
		must.Succeed(t, err)
		c.SetDeadline(time.Now().Add(patience))
		if _, err = c.Read(make([]byte, 1)); committed && err != io.EOF || !committed && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("committed %v: the connection ended with %v", committed, err)
		}
		c.Close()
	}
}

func TestOpenAllocatesNoMoreThanTheRelay(t *testing.T) {
	n := newNamed(t, working)
	to := netip.MustParseAddrPort(working + ":" + n.port)
	_, err := n.Names.lookup(t.Context(), host, cacheTTL)
	must.Succeed(t, err)
	n.age(-time.Hour) // the answer stays fresh
	setups(t, 1)(func(r *relay.Relay, client *relay.Conn) {
		want := testing.AllocsPerRun(20, func() {
			if c, err := client.Dial(to, relay.DialOptions{}); err == nil {
				c.Close()
			}
		})
		for addr, extra := range map[string]float64{to.String(): 0, n.addr: 1} { // netip allocates its error for a name
			if got := testing.AllocsPerRun(20, func() {
				if c, _, err := n.Open(r, client, addr, nil); err == nil {
					c.Close()
				}
			}); got > want+extra {
				t.Errorf("%s: %v allocations, want %v", addr, got, want+extra)
			}
		}
	})
}
