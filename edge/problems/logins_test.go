package problems

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/logins"
)

const (
	second = time.Second
	minute = time.Minute
	// never is a pause that outlasts each test.
	never = 24 * time.Hour
	// situationTime is how long each situation lasts, after as long a time without it.
	situationTime = 15 * minute
)

// situation is what happens to a fleet. The groups that are there before are connected when it begins.
type situation struct {
	before []kind
	begin  func(s *site, fleet group) // fleet is the first group.
}

func (c situation) start(t *testing.T) *site {
	s := newSite()
	var fleet group
	for i, k := range c.before {
		if g := s.add(k); i == 0 {
			fleet = g
		}
	}
	s.run(situationTime, neverCritical(t, s))
	c.begin(s, fleet)
	return s
}

func neverCritical(t *testing.T, s *site) func(time.Duration) {
	return func(passed time.Duration) {
		if all := s.Latest(); len(all) > 0 && all[0].Severity == problem.Critical {
			t.Fatalf("after %v: %s", passed, all[0].Message)
		}
	}
}

func (s *site) listed() string {
	var all []string
	for _, p := range s.Latest() {
		all = append(all, string(p.Kind)+" "+p.Subject)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func adds(kinds ...kind) func(*site, group) {
	return func(s *site, _ group) {
		for _, k := range kinds {
			s.add(k)
		}
	}
}

func TestLongNoHealthyEdgeIsEverCritical(t *testing.T) {
	var (
		fleet    = kind{count: 500}
		retired  = kind{count: 12, fault: password, retry: 3 * second}
		wakers   = kind{count: 20, every: 10 * minute}
		scanners = kind{count: 3, fault: handshake, roams: true, retry: 5 * second}
		night    = func(s *site, fleet group) { s.sleep(fleet, minute) }
	)
	for name, c := range map[string]situation{
		"retired devices beside a fleet":      {[]kind{fleet}, adds(retired)},
		"retired devices that back off":       {[]kind{fleet}, adds(kind{count: 40, fault: password})},
		"more retired devices than good ones": {[]kind{{count: 30}}, adds(kind{count: 100, fault: password})},
		"retired devices and visitors":        {[]kind{fleet, wakers}, adds(retired)},
		"retired devices behind the same NAT": {[]kind{{count: 100, shared: true}}, adds(kind{count: 12, fault: certificate, shared: true})},
		"a night with retired devices":        {[]kind{fleet, retired, wakers}, night},
		"a night without any login":           {[]kind{fleet, retired}, night},
		"a night of a small fleet":            {[]kind{{count: 20}, retired, wakers}, night},
		"a night soon after a retirement": {[]kind{{count: 40}}, func(s *site, g group) {
			s.add(retired)
			s.run(minute, func(time.Duration) {})
			night(s, g)
		}},
		"a night with scanners":                 {[]kind{fleet, scanners, wakers}, night},
		"a night with a new bad device":         {[]kind{fleet}, func(s *site, g group) { night(s, g); s.add(kind{count: 1, fault: password}) }},
		"a sleepy fleet with retired devices":   {[]kind{{count: 200, every: 5 * minute}}, adds(retired)},
		"a sleepy fleet behind a load balancer": {[]kind{{count: 30, every: 5 * minute, shared: true}}, adds(kind{count: 1, fault: handshake, shared: true, retry: second})},
		"one device on an empty edge":           {nil, adds(kind{count: 1, fault: password, retry: second})},
		"one device with random ids":            {nil, adds(kind{count: 1, fault: password, randomIDs: true, retry: second})},
		"one device without the CA":             {nil, adds(kind{count: 1, fault: certificate, retry: second})},
		"the only device is locked out":         {[]kind{{count: 1}}, func(s *site, g group) { s.lockOut(g, password, second) }},
		"scanners on an empty edge":             {nil, adds(scanners, kind{count: 4, fault: handshake, retry: second})},
		"a scanner with many ids, and another":  {nil, adds(kind{count: 50, fault: password, shared: true, retry: never}, kind{count: 1, fault: password, retry: never})},
		"two retired devices and rare visitors": {[]kind{{count: 6, every: 15 * minute}}, adds(kind{count: 2, fault: password})},
		"a guesser of passwords":                {[]kind{fleet}, adds(kind{count: 20, fault: password, randomIDs: true, roams: true, retry: second})},
		"short requests through tcp":            {nil, adds(kind{count: 50, fault: closedAnswer, anonymous: true, retry: 5 * second})},
		"a reconnect storm":                     {[]kind{fleet, retired}, func(s *site, g group) { s.reconnect(g, 2*second) }},
		"a tenth of the fleet is retired":       {[]kind{fleet}, func(s *site, g group) { s.lockOut(g[:50], password, minute) }},
		"an upgrade with retired devices":       {[]kind{fleet, retired}, func(s *site, _ group) { s.upgrade() }},
		"an empty node with retired devices": {[]kind{{count: 90}, wakers}, func(s *site, g group) {
			s.sleep(slices.DeleteFunc(g, func(d *device) bool { return d.lease.Addr() != "emqx:1" }), second)
			s.add(retired)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.start(t)
				s.run(situationTime, neverCritical(t, s))
			})
		})
	}
}

func TestLongEveryOutageStaysListedUntilClientsAreServedAgain(t *testing.T) {
	const (
		listener = "logins_failing listener mqtt"
		warning  = "logins_refused listener mqtt"
		// noticedWithin allows for devices that come back slowly.
		noticedWithin = 3 * minute
	)
	all := func(f fault) func(*site, group) { return func(s *site, g group) { s.lockOut(g, f, 5*second) } }
	one := func(k kind) []kind { return []kind{k} }
	fleet := kind{count: 100}
	for name, c := range map[string]struct {
		situation
		want string
	}{
		"the user database is down":        {situation{one(fleet), all(password)}, listener},
		"more devices than a log holds":    {situation{one(kind{count: 5000}), all(password)}, listener},
		"a site of three devices":          {situation{one(kind{count: 3}), all(password)}, listener},
		"devices with random ids":          {situation{one(kind{count: 100, randomIDs: true}), all(password)}, listener},
		"devices without ids behind a NAT": {situation{one(kind{count: 40, anonymous: true, shared: true}), all(password)}, listener},
		"a certificate that nobody trusts": {situation{one(fleet), all(certificate)}, listener},
		"the same behind one address":      {situation{[]kind{{count: 40, shared: true}, {count: 2, shared: true}}, all(certificate)}, listener},
		"the same with roaming devices":    {situation{one(kind{count: 100, roams: true}), all(certificate)}, listener},
		"devices that try once an hour":    {situation{one(kind{count: 80, retry: time.Hour}), all(handshake)}, listener},
		"a sleepy fleet":                   {situation{one(kind{count: 200, every: 5 * minute}), all(password)}, listener},
		"a sleepy fleet beside backends":   {situation{[]kind{{count: 200, every: 5 * minute}, {count: 3}}, all(password)}, listener},
		"a tcp listener":                   {situation{one(kind{count: 40, anonymous: true}), all(closed)}, listener},
		"TLS through a tcp listener":       {situation{one(kind{count: 40, anonymous: true}), all(closedAnswer)}, listener},
		"a backend still logs in":          {situation{[]kind{fleet, {count: 1, every: 5 * second}}, all(password)}, listener},
		"retired devices failed before":    {situation{[]kind{fleet, {count: 12, fault: password}}, all(password)}, listener},
		"another listener works":           {situation{[]kind{fleet, {count: 900, port: "mqtts", every: minute}}, all(certificate)}, listener},
		"wrong from the start":             {situation{nil, adds(kind{count: 30, fault: password, shared: true})}, listener},
		"no handshake from the start":      {situation{nil, adds(kind{count: 100, fault: handshake, retry: 10 * second})}, listener},
		"most of the fleet":                {situation{one(fleet), func(s *site, g group) { s.lockOut(g[:70], password, minute) }}, listener},
		"dead connections linger": {situation{one(fleet), func(s *site, g group) {
			for _, d := range g {
				d.lingers = time.Now().Add(90 * second)
			}
			s.lockOut(g, password, 5*second)
		}}, listener},
		"an upgrade during a lockout": {situation{one(kind{count: 100, retry: 10 * minute}), func(s *site, g group) {
			s.lockOut(g, password, 5*second)
			s.run(minute, func(time.Duration) {})
			s.upgrade()
		}}, listener},
		"eight roaming devices that try once": {situation{one(kind{count: 8, roams: true, retry: never}), all(password)}, listener},
		"eight random ids that try once":      {situation{one(kind{count: 8, randomIDs: true, retry: never}), all(password)}, listener},
		"three strangers keep trying":         {situation{nil, adds(kind{count: 3, fault: password})}, listener},
		"twelve do so with random ids":        {situation{nil, adds(kind{count: 12, fault: password, randomIDs: true})}, listener},
		"dozens of strangers try once":        {situation{nil, adds(kind{count: 30, fault: password, retry: never})}, listener},
		"the same through a NAT":              {situation{nil, adds(kind{count: 30, fault: password, shared: true, retry: never})}, warning},
		"more strangers than a log holds":     {situation{one(fleet), adds(kind{count: 5000, fault: password, retry: never})}, warning},
		"a third of the fleet":                {situation{one(fleet), func(s *site, g group) { s.lockOut(g[:33], password, minute) }}, warning},
		"only new devices":                    {situation{one(fleet), adds(kind{count: 50, fault: password})}, warning},
		"the only device of a site":           {situation{one(kind{count: 1}), all(password)}, warning},
		"one upstream": {
			situation{[]kind{{count: 50, upstream: "meters"}, {count: 300}, {count: 100, every: 5 * second}}, all(password)},
			"logins_failing upstream meters",
		},
		"a node restarts without its users": {
			situation{one(kind{count: 600}), func(s *site, _ group) { s.breakNode("emqx:2", true) }},
			"endpoint_logins_failing endpoint emqx:2 of emqx",
		},
		"a node refuses from the start": {
			situation{nil, func(s *site, _ group) {
				s.breakNode("emqx:2", false)
				s.reconnect(s.add(kind{count: 100}), 1)
			}},
			"endpoint_logins_failing endpoint emqx:2 of emqx",
		},
		"a node refuses and keeps its clients": {
			situation{[]kind{{count: 300}, {count: 200, every: 20 * second}}, func(s *site, _ group) { s.breakNode("emqx:2", false) }},
			"logins_refused endpoint emqx:2 of emqx",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.start(t)
				noticed := false
				s.run(situationTime, func(passed time.Duration) {
					got := s.listed()
					if (noticed && got == "") || (passed >= noticedWithin && got != c.want) {
						t.Fatalf("after %v the list has %q", passed, got)
					}
					noticed = got != ""
				})
				s.repair()
				s.reconnect(s.devices, minute)
				s.run(noticedWithin, func(time.Duration) {})
				if got := s.listed(); got != "" {
					t.Errorf("after the repair the list has %q", got)
				}
			})
		})
	}
}

func TestStrangersThatMoveOnAreNoProblem(t *testing.T) {
	once := func(count int, f fault) kind { return kind{count: count, fault: f, retry: never} }
	for name, c := range map[string]situation{
		"two on a standby edge":      {nil, adds(once(2, password))},
		"twenty on a standby edge":   {nil, adds(once(20, password))},
		"two reject the certificate": {nil, adds(once(2, certificate))},
		"another one every minute":   {nil, adds(kind{count: 1, fault: password, roams: true, randomIDs: true, retry: minute})},
		"two at the address of a test login": {[]kind{{count: 1, shared: true}}, func(s *site, g group) {
			s.sleep(g, second)
			s.add(kind{count: 2, fault: password, shared: true, retry: never})
		}},
		"dozens beside a fleet":        {[]kind{{count: 100}}, adds(once(50, password))},
		"ten after the fleet has left": {[]kind{{count: 100}}, func(s *site, g group) { s.sleep(g, second); s.add(once(10, password)) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.start(t)
				s.run(2*situationTime, func(passed time.Duration) {
					if got := s.listed(); got != "" {
						t.Fatalf("after %v the list has %q", passed, got)
					}
				})
			})
		})
	}
}

func TestSilenceEndsALockoutOnlyWhereNobodyWasServed(t *testing.T) {
	for name, c := range map[string]struct {
		atFirst fault
		stays   bool
	}{"a fleet": {none, true}, "strangers": {password, false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite()
				clients := s.add(kind{count: 3, fault: c.atFirst})
				s.run(minute, func(time.Duration) {})
				s.lockOut(clients, password, second)
				s.run(minute, func(time.Duration) {})
				s.sleep(clients, second)
				s.upgrade()
				s.run(20*minute, func(time.Duration) {})
				before := s.listed()
				s.run(20*minute, func(time.Duration) {})
				if stays := s.listed() != ""; before == "" || stays != c.stays {
					t.Errorf("the list had %q, and has %q", before, s.listed())
				}
			})
		})
	}
}

// With client affinity, a retired device always tries the same node.
func TestTwoRetiredDevicesDoNotMakeAnEmptyNodeCritical(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite()
		s.pools["emqx"].SetDrains(func(addr, _, _ string) (string, bool) { return "drained", addr == "emqx:1" })
		s.add(kind{count: 50})
		s.run(minute, neverCritical(t, s))
		s.pools["emqx"].SetDrains(func(_, _, _ string) (string, bool) { return "", false })
		attempt := logins.Attempt{Place: logins.Place{Upstream: "emqx", Endpoint: "emqx:1"}, Failure: new(logins.Failure)}
		for i := range uint64(20) {
			attempt.Client = logins.Client{Name: 1 + i%2, Address: 1 + i%2}
			s.logs["mqtt"].Fail(attempt, time.Now())
			s.run(5*second, neverCritical(t, s))
		}
	})
}

func TestBlockingRetiredDevicesEndsTheWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite()
		s.add(kind{count: 50})
		retired := s.add(kind{count: 12, fault: password, retry: 3 * second})
		s.run(5*minute, neverCritical(t, s))
		before := s.listed()
		s.sleep(retired, second)
		for _, d := range retired {
			s.logs["mqtt"].Block(s.identify(d))
		}
		s.run(minute, neverCritical(t, s))
		if before == "" || s.listed() != "" {
			t.Errorf("the list had %q, and has %q", before, s.listed())
		}
	})
}
