package problems

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/proxy/logins"
)

// fault is how the attempts of a device fail.
type fault int

const (
	none         fault = iota
	password           // Every endpoint refuses it.
	certificate        // It rejects the edge's certificate.
	handshake          // It fails in a way that a scanner does too.
	closed             // Its endpoint closes the connection at once.
	closedAnswer       // The same after a long response.
)

// kind describes a group of devices.
type kind struct {
	count     int
	fault     fault
	shared    bool          // All come from one address.
	roams     bool          // Each attempt has another address.
	anonymous bool          // They have no client id.
	randomIDs bool          // Each attempt has another client id.
	every     time.Duration // They connect only for a moment, at this interval.
	retry     time.Duration // Their pause after a failure. With 0 it doubles from a second to two minutes, as in Paho.
	upstream  string        // "" is emqx.
	port      string        // The listener; "" is mqtt.
}

type device struct {
	*kind
	name, address uint64
	asleep        bool
	next          time.Time
	pause         time.Duration
	lingers       time.Time // Until then, the edge still has its dead connection.

	connection uint64 // 0 while it has none.
	client     logins.Client
	lease      balancer.Lease
}

type group []*device

// site is an edge with real logs and pools, whose devices are simulated in steps of a second.
type site struct {
	*process
	rand        *rand.Rand
	logs        map[string]*logins.Log
	pools       map[string]*balancer.Pool
	refusing    map[string]bool // By endpoint.
	devices     group
	connections uint64
}

func newSite() *site {
	s := &site{process: newProcess(), rand: rand.New(rand.NewPCG(1, 2)), pools: make(map[string]*balancer.Pool), refusing: make(map[string]bool)}
	s.logs = map[string]*logins.Log{"mqtt": {}, "mqtts": {}}
	for _, name := range []string{"emqx", "meters"} {
		s.pools[name] = balancer.New(name, balancer.Options{})
		s.pools[name].Update([]balancer.Endpoint{{Addr: name + ":1"}, {Addr: name + ":2"}, {Addr: name + ":3"}})
	}
	s.o.Facts = s.facts
	return s
}

// add returns new devices, which connect within ten seconds, or within their interval.
func (s *site) add(k kind) (g group) {
	k.upstream, k.port = cmp.Or(k.upstream, "emqx"), cmp.Or(k.port, "mqtt")
	for range k.count {
		d := &device{kind: &k, name: s.rand.Uint64(), address: s.rand.Uint64()}
		d.next = time.Now().Add(s.within(cmp.Or(k.every, 10*time.Second)))
		g = append(g, d)
	}
	s.devices = append(s.devices, g...)
	return g
}

func (s *site) within(d time.Duration) time.Duration { return time.Duration(s.rand.Int64N(int64(d))) }

// reconnect ends the connections of devices at random moments within a time.
func (s *site) reconnect(g group, over time.Duration) {
	for _, d := range g {
		d.next = time.Now().Add(s.within(over))
	}
}

// lockOut gives devices a fault, and makes them reconnect.
func (s *site) lockOut(g group, f fault, over time.Duration) {
	faulty := *g[0].kind
	faulty.fault = f
	for _, d := range g {
		d.kind = &faulty
	}
	s.reconnect(g, over)
}

func (s *site) sleep(g group, over time.Duration) {
	for _, d := range g {
		d.asleep = true
	}
	s.reconnect(g, over)
}

// breakNode makes an endpoint refuse everybody. If it has restarted, its devices reconnect.
func (s *site) breakNode(endpoint string, restarted bool) {
	s.refusing[endpoint] = true
	for _, d := range s.devices {
		if restarted && d.connection != 0 && d.lease.Addr() == endpoint {
			s.reconnect(group{d}, 3*time.Second)
		}
	}
}

func (s *site) repair() {
	clear(s.refusing)
	for _, d := range s.devices {
		d.fault = none
	}
}

// run lets time pass, and calls check after each update of the list. There are fewer updates than in a process, to save time.
func (s *site) run(d time.Duration, check func(passed time.Duration)) {
	for passed := time.Duration(0); passed < d; passed += time.Second {
		for _, one := range s.devices {
			if !one.next.IsZero() && !time.Now().Before(one.next) {
				s.step(one)
			}
		}
		if passed%(3*interval) == 0 {
			s.update()
			check(passed)
		}
		time.Sleep(time.Second)
	}
}

func (s *site) step(d *device) {
	d.next = time.Time{}
	s.disconnect(d, nil)
	if d.asleep {
		return
	}
	if !s.logIn(d) {
		d.pause = cmp.Or(d.retry, d.every, min(max(2*d.pause, time.Second), 2*time.Minute))
		d.next = time.Now().Add(d.pause)
		return
	}
	d.pause = 0
	if d.every > 0 {
		s.disconnect(d, nil)
		d.next = time.Now().Add(d.every)
	}
}

func (s *site) disconnect(d *device, f *logins.Failure) {
	if d.connection != 0 {
		s.logs[d.port].End(d.connection, d.client, f, time.Now())
		d.lease.Done(balancer.Served)
		d.connection = 0
	}
}

func (s *site) identify(d *device) logins.Client {
	c := logins.Client{Name: d.name, Address: d.address, Port: uint16(s.rand.Uint32())}
	switch {
	case d.anonymous, d.fault == certificate, d.fault == handshake:
		c.Name = 0
	case d.randomIDs:
		c.Name = s.rand.Uint64()
	}
	switch {
	case d.shared:
		c.Address = 1
	case d.roams:
		c.Address = s.rand.Uint64()
	}
	return c
}

func (s *site) logIn(d *device) (served bool) {
	log, now := s.logs[d.port], time.Now()
	a := logins.Attempt{Client: s.identify(d)}
	doubts := map[fault]logins.Doubt{handshake: logins.MayBeScanner, closed: logins.MayBeScanner, closedAnswer: logins.MayBeComplete}
	failure := &logins.Failure{Reason: fmt.Sprint("fault ", d.fault), Doubt: doubts[d.fault]}
	if d.fault == certificate || d.fault == handshake {
		a.Failure = failure
		log.Fail(a, now)
		return false
	}
	lease, _ := s.pools[d.upstream].Pick(balancer.PickInfo{})
	a.Place = logins.Place{Upstream: d.upstream, Endpoint: lease.Addr()}
	s.connections++
	if d.fault == password || s.refusing[lease.Addr()] {
		a.Failure = failure
		log.Begin(s.connections, a, now)
		log.Cancel(s.connections)
		lease.LoginRefused(0)
		lease.Done(balancer.Broken)
		return false
	}
	lease.LoginAccepted(0)
	log.Begin(s.connections, a, now)
	d.connection, d.client, d.lease = s.connections, a.Client, lease
	if d.fault != none {
		s.disconnect(d, failure)
	}
	return d.fault == none
}

func (s *site) facts(now time.Time) (f Facts) {
	f.Ready, f.Logins = true, make(map[string]logins.Report)
	connected := make(map[string]int)
	for _, d := range s.devices {
		if d.connection != 0 || now.Before(d.lingers) {
			connected[d.port]++
		}
	}
	for name, log := range s.logs {
		f.Logins[name] = log.Report(now)
		f.Listeners = append(f.Listeners, admin.Listener{Name: name, Active: connected[name]})
	}
	for name, pool := range s.pools {
		u := admin.Upstream{Name: name, Protocol: "mqtt"}
		for _, e := range pool.Status().Endpoints {
			u.Endpoints = append(u.Endpoints, admin.Endpoint{EndpointStatus: e})
			u.Endpoints[len(u.Endpoints)-1].Decide()
		}
		f.Upstreams = append(f.Upstreams, u)
	}
	return f
}

// upgrade replaces the list and the logs, as a new process has them.
func (s *site) upgrade() {
	previous := s.List
	s.List = New(previous.o)
	s.Restore(previous.Latest())
	s.RestoreLogins(previous.SaveLogins())
	for name := range s.logs {
		s.logs[name] = new(logins.Log)
	}
}
