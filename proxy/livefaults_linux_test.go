package proxy

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/balancer"
	standin "github.com/mqedge/mqedge/internal/standin/broker" // The tests of this package have their own broker.
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// The kinds of clients in this file. All have the same id.
var (
	persistent311 = testmqtt.Login{Level: 4, KeepAlive: 60, ClientID: "device", Persistent: true}
	persistent5   = testmqtt.Login{
		Level: 5, KeepAlive: 60, ClientID: "device", Persistent: true, Properties: []byte{0x11, 0, 0, 1, 0},
		Will: true, WillProperties: []byte{0x18, 0, 0, 0, 1},
	}
	clean5 = testmqtt.Login{Level: 5, KeepAlive: 60, ClientID: "device", Will: true}
)

// clusterRig is a listener that moves one client live between stand-ins for EMQX.
type clusterRig struct {
	*rig
	t       *testing.T
	cluster *standin.Cluster
	old     *standin.Node
	client  net.Conn
	hung    atomic.Value // The address whose probes fail.
}

func newClusterRig(t *testing.T, v standin.Version, login testmqtt.Login) *clusterRig {
	r, s := &clusterRig{t: t, cluster: standin.NewCluster()}, settings(MQTT)
	r.old = r.node(standin.Options{Version: v})
	pool := balancer.New("test", balancer.Options{Policy: balancer.RoundRobin, MaxFails: 1, FailTimeout: time.Hour})
	pool.Update([]balancer.Endpoint{{Addr: r.old.Addr()}})
	verified := make(chan struct{})
	go func() { defer close(verified); pool.Verify(t.Context(), r) }()
	t.Cleanup(func() { <-verified })
	s.Route.Name, s.Route.Upstream, s.Route.MoveLive, s.Route.Dialer.Proxy = "test", pool, true, 2
	r.rig = newRig(t, s)
	r.pool, r.moveStageTimeout = pool, testTimeout
	r.client = r.dial(t)
	send(t, r.client, login.Packet())
	r.next(r.client)
	return r
}

func (r *clusterRig) Probe(_ context.Context, addr string) error {
	if r.hung.Load() == addr {
		return errors.New("it hangs")
	}
	return nil
}

func (r *clusterRig) node(o standin.Options) *standin.Node {
	o.ProxyProtocol = true
	n, err := r.cluster.Start(o)
	must.Succeed(r.t, err)
	r.t.Cleanup(n.Close)
	return n
}

// next returns the next packet, which is short.
func (r *clusterRig) next(c net.Conn) []byte {
	r.t.Helper()
	header := receive(r.t, c, 2)
	return append(header, receive(r.t, c, int(header[1]))...)
}

// direct logs in at a node, and reports whether the session is present.
func (r *clusterRig) direct(n *standin.Node, login testmqtt.Login) (c net.Conn, present bool) {
	c, err := net.Dial("tcp", n.Addr())
	must.Succeed(r.t, err)
	r.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(testTimeout))
	send(r.t, c, append([]byte("PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n"), login.Packet()...))
	return c, r.next(c)[2] == 1
}

// wills returns a function that counts the wills which have been published on a node since its last call.
func (r *clusterRig) wills(n *standin.Node) func() int {
	c, _ := r.direct(n, testmqtt.Login{Level: 4, ClientID: "backend"})
	send(r.t, c, testmqtt.Packet(0x82, []byte{0, 1}, testmqtt.String("status"), []byte{0}))
	r.next(c)
	return func() (count int) {
		for send(r.t, c, pingreq); r.next(c)[0] != mqtt.PingrespType; {
			count++
		}
		return count
	}
}

// move tries first, and then the others.
func (r *clusterRig) move(first *standin.Node, others ...*standin.Node) served.MoveResult {
	endpoints := []balancer.Endpoint{{Addr: r.old.Addr()}, {Addr: first.Addr()}}
	for _, n := range others {
		endpoints = append(endpoints, balancer.Endpoint{Addr: n.Addr(), Backup: true})
	}
	r.pool.Update(endpoints)
	results := make(chan served.MoveResult, 1)
	r.open(r.t, 1)[0].Move(reason.EndpointDrained, func(result served.MoveResult) { results <- result })
	testwait.Until(r.t, "the result of the move", func() bool { return len(results) > 0 })
	return <-results
}

func (r *clusterRig) blamed() (addrs []string) {
	for _, e := range r.pool.Status().Endpoints {
		if e.Ejected || e.FailuresTotal > 0 {
			addrs = append(addrs, e.Address)
		}
	}
	return addrs
}

func (r *clusterRig) wantServed() {
	r.t.Helper()
	if send(r.t, r.client, pingreq); r.next(r.client)[0] != mqtt.PingrespType {
		r.t.Error("the client has got another packet than PINGRESP")
	}
}

func TestALiveMovePassesAFaultyNodeAndBlamesIt(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]standin.Fault{
		"full": standin.Full, "alone": standin.Alone, "hung": standin.Hung, "evacuating": standin.Healthy,
	} {
		for kind, login := range map[string]testmqtt.Login{"3.1.1": persistent311, "5": persistent5, "5 clean": clean5} {
			t.Run(name+", "+kind, func(t *testing.T) {
				t.Parallel()
				r := newClusterRig(t, standin.EMQX58, login)
				var o standin.Options
				if fault == standin.Healthy {
					o.Authenticate = func(_ context.Context, p packets.Packet, _ net.Addr) byte {
						return map[byte]byte{4: 3, 5: mqtt.UseAnotherServer}[p.ProtocolVersion]
					}
				}
				faulty, healthy := r.node(o), r.node(standin.Options{})
				faulty.SetFault(fault)
				watched := healthy
				switch fault {
				case standin.Hung:
					r.hung.Store(faulty.Addr())
				case standin.Alone:
					watched = faulty
				}
				wills := r.wills(watched)
				if got := r.move(faulty, healthy); got.Outcome != served.Moved || got.Endpoint != healthy.Addr() {
					t.Fatalf("%+v", got)
				}
				r.wantServed()
				if got := r.blamed(); !slices.Equal(got, []string{faulty.Addr()}) {
					t.Errorf("%v are blamed, want %s", got, faulty.Addr())
				}
				if n := wills(); n > 0 {
					t.Errorf("%d false wills", n)
				}
			})
		}
	}
}

func TestALiveMoveLeavesNothingOnANodeOutsideTheCluster(t *testing.T) {
	t.Parallel()
	for _, login := range []testmqtt.Login{persistent311, persistent5} {
		r := newClusterRig(t, standin.EMQX58, login)
		alone := r.node(standin.Options{})
		alone.SetFault(standin.Alone)
		got := r.move(alone)
		if got.Pause = 0; got != (served.MoveResult{Reason: served.SessionMissing, Endpoint: alone.Addr()}) {
			t.Errorf("%+v", got)
		}
		r.wantServed()
		if _, present := r.direct(alone, login); present {
			t.Errorf("a client of level %d would be told that its session is present", login.Level)
		}
	}
}

func TestALiveMoveDoesNotResortToAnEjectedNode(t *testing.T) {
	t.Parallel()
	r := newClusterRig(t, standin.EMQX58, clean5)
	hung, healthy := r.node(standin.Options{}), r.node(standin.Options{})
	hung.SetFault(standin.Hung)
	r.hung.Store(hung.Addr())
	r.move(hung, healthy)
	r.old = healthy
	if got := r.move(hung); got.Outcome != served.Stayed {
		t.Errorf("%+v", got)
	}
	r.wantServed()
}

func TestASessionThatEMQX6EndsPublishesOneWill(t *testing.T) {
	t.Parallel()
	r := newClusterRig(t, standin.EMQX63, clean5)
	next := r.node(standin.Options{Version: standin.EMQX63})
	wills := r.wills(next)
	go func() { receiveEnd(t, r.client); r.client.Close() }()
	if got := r.move(next, r.node(standin.Options{})); got.Outcome != served.Ended || got.Reason != served.SessionEnded {
		t.Errorf("%+v", got)
	}
	if n := wills(); n != 1 || len(r.blamed()) > 0 {
		t.Errorf("%d wills, and %v are blamed", n, r.blamed())
	}
}

func TestAClientMovesToANodeThatBeginsToStateReceiveMaximum(t *testing.T) {
	t.Parallel()
	r := newClusterRig(t, standin.EMQX44, clean5)
	if got := r.move(r.node(standin.Options{})); got.Outcome != served.Moved {
		t.Errorf("%+v", got)
	}
}

func TestAClientGetsItsPingsAnsweredDuringASlowLogin(t *testing.T) {
	t.Parallel()
	l := newLiveRig(t, liveTransport{webSocket: true})
	l.moveStageTimeout = 6 * time.Second
	l.connect(connects("device")["5"])
	next := l.beginMove()
	send(t, l.client, slices.Concat(message("held"), pingreq))
	l.expect(l.client, pingresp)
	l.expect(l.old, pingreq)
	l.completeMove(next)
	l.expect(next, message("held"))
	l.exchange(next)
}

func TestALiveMoveDoesNotRestartTheKeepaliveOfASilentClient(t *testing.T) {
	t.Parallel()
	l := prepareLiveRig(t, liveTransport{})
	l.settings.IdleTimeout = time.Hour
	l.use(newRig(t, l.settings, l.addrs...))
	l.connect(testmqtt.Login{Level: 5, KeepAlive: 4, ClientID: "device"}.Packet())
	l.completeMove(l.beginMove())
	if rest := receiveEnd(t, l.old); len(rest) > 0 { // A DISCONNECT would clear the will.
		t.Errorf("the node got %x before the end", rest)
	}
	l.old.Close()
	l.client.Close()
	l.wantClosed(t, reason.KeepAlive)
}
