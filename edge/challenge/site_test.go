package challenge_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	accepts    = probe.ChallengeAccepted
	refuses    = probe.ChallengeRefused
	unanswered = probe.ChallengeUnanswered
	unsuitable = probe.ChallengeUnsuitable
)

// site is an edge with the upstream emqx, whose endpoints are called a, b, c and so on. The edge knows of an authentication hook.
type site struct {
	*challenge.Challenger
	t    *testing.T
	name string // Of the upstream.
	pool *balancer.Pool
	stop func()

	mu        sync.Mutex
	responses map[string]probe.ChallengeResult
	delays    map[string]time.Duration
	sent      map[string]int // The challenges since the latest call of wantSent.
}

// withSite runs a test once the first challenges are over. The endpoints respond to them as given.
func withSite(t *testing.T, responses []probe.ChallengeResult, test func(t *testing.T, s *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, name: "emqx", responses: make(map[string]probe.ChallengeResult), delays: make(map[string]time.Duration), sent: make(map[string]int)}
		for i, response := range responses {
			s.responses[string(rune('a'+i))] = response
		}
		s.start(nil)
		defer func() { s.stop() }()
		test(t, s)
	})
}

// newPool replaces the pool with one that has all endpoints.
func (s *site) newPool() {
	s.pool = balancer.New(s.name, balancer.Options{})
	var endpoints []balancer.Endpoint
	for addr := range s.responses {
		endpoints = append(endpoints, balancer.Endpoint{Addr: addr})
	}
	s.pool.Update(endpoints)
}

// start begins a process, which has its own pool.
func (s *site) start(before challenge.State) {
	s.newPool()
	s.Challenger = challenge.New(slog.New(slog.DiscardHandler))
	s.Restore(before)
	s.Observe(challenge.Hooks{Authenticate: true})
	s.configure(balancer.WhileOthersAreUp)
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	s.stop = func() {
		cancel()
		running.Wait()
	}
	synctest.Wait()
}

func (s *site) upgrade() {
	s.stop()
	s.start(s.Save())
}

func (s *site) configure(holds balancer.Firmness) {
	s.Configure(map[string]challenge.Upstream{s.name: {Pool: s.pool, Send: s.send, Holds: holds}})
}

// rename reloads a file in which the upstream has another name.
func (s *site) rename() {
	s.name += "-renamed"
	s.newPool()
	s.configure(balancer.WhileOthersAreUp)
}

// nameNodes gives the endpoints a and b the key node, and lets the challenger notice that.
func (s *site) nameNodes() {
	s.pool.Update([]balancer.Endpoint{{Addr: "a", Node: "node1"}, {Addr: "b", Node: "node2"}})
	time.Sleep(time.Second)
}

func (s *site) send(ctx context.Context, addr string) probe.ChallengeResult {
	s.mu.Lock()
	s.sent[addr]++
	response, delay := s.responses[addr], s.delays[addr]
	s.mu.Unlock()
	select {
	case <-ctx.Done():
		return unanswered
	case <-time.After(delay):
		return response
	}
}

// set changes how an endpoint responds from now on.
func (s *site) set(addr string, response probe.ChallengeResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responses[addr] = response
}

// slowDown delays the responses of an endpoint.
func (s *site) slowDown(addr string, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delays[addr] = delay
}

// hasEndpoints replaces the endpoints of the pool, and lets the challenger notice that.
func (s *site) hasEndpoints(addrs ...string) {
	var endpoints []balancer.Endpoint
	for _, addr := range addrs {
		endpoints = append(endpoints, balancer.Endpoint{Addr: addr})
	}
	s.pool.Update(endpoints)
	time.Sleep(time.Second)
}

// restart removes an endpoint and adds it again before the challenger looks, with a new response.
func (s *site) restart(addr string, response probe.ChallengeResult) {
	time.Sleep(time.Millisecond)
	s.set(addr, response)
	var all, others []balancer.Endpoint
	for _, m := range s.pool.Members() {
		all = append(all, balancer.Endpoint{Addr: m.Addr})
		if m.Addr != addr {
			others = append(others, balancer.Endpoint{Addr: m.Addr})
		}
	}
	s.pool.Update(others)
	s.pool.Update(all)
	time.Sleep(time.Second)
}

// downEndpoint is a health check that only the endpoint with this address fails.
type downEndpoint string

func (d downEndpoint) Probe(_ context.Context, addr string) error {
	if addr == string(d) {
		return syscall.ECONNREFUSED
	}
	return nil
}

// failHealthCheck returns when the pool knows an endpoint to be down. The result ends the health check.
func (s *site) failHealthCheck(addr string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		s.pool.Check(ctx, balancer.CheckOptions{Prober: downEndpoint(addr), Interval: time.Second, Rise: 1, Fall: 1})
	})
	time.Sleep(time.Minute)
	return func() {
		cancel()
		running.Wait()
	}
}

// admit lets a device log in at an endpoint, and the challenger notice that.
func (s *site) admit(addr string) { s.admitAfter(addr, 0) }

// admitAfter is admit for a login that began some time ago.
func (s *site) admitAfter(addr string, took time.Duration) {
	time.Sleep(time.Millisecond)
	members := s.pool.Members()
	id := members[slices.IndexFunc(members, func(m balancer.Member) bool { return m.Addr == addr })].ID
	lease := must.Value(s.pool.Take(id))(s.t)
	lease.LoginAccepted(took)
	lease.Done(balancer.Served)
	time.Sleep(time.Second)
}

// report passes on what one node says about its hooks.
func (s *site) report(missing bool) {
	time.Sleep(time.Millisecond)
	s.Observe(challenge.Hooks{Authenticate: true, Reports: map[string]challenge.Report{"node": {Missing: missing, At: time.Now()}}})
	synctest.Wait()
}

func (s *site) wantWithheld(want ...string) {
	s.t.Helper()
	synctest.Wait()
	var got []string
	for _, e := range s.pool.Status().Endpoints {
		if e.Excluded {
			got = append(got, e.Address)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Errorf("withheld endpoints = %v, want %v", got, want)
	}
}

// takeSent returns a letter for each challenge since the previous call, in alphabetical order.
func (s *site) takeSent() string {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	var letters []string
	for addr, count := range s.sent {
		letters = append(letters, strings.Repeat(addr, count))
	}
	clear(s.sent)
	slices.Sort(letters)
	return strings.Join(letters, "")
}

func (s *site) wantSent(want string) {
	s.t.Helper()
	if got := s.takeSent(); got != want {
		s.t.Errorf("challenged endpoints = %q, want %q", got, want)
	}
}
