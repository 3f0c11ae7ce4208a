package challenge_test

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/probe"
)

// behaviour is what a node does with a challenge.
type behaviour struct {
	result probe.ChallengeResult
	hook   string // The hook that it calls at a relay which the edge hears of, or "".
}

var (
	healthy     = behaviour{probe.ChallengeRefused, "client.authenticate"}
	authorizes  = behaviour{probe.ChallengeAccepted, "client.authorize"}
	open        = behaviour{result: probe.ChallengeAccepted}
	refuses     = behaviour{result: probe.ChallengeRefused} // It fails closed or has its own passwords, or gossip is lost.
	booting     = behaviour{result: probe.ChallengeUnanswered}
	hangs       = behaviour{}
	bansTheEdge = behaviour{result: probe.ChallengeUnsuitable}
)

// site is an edge with one upstream. Its endpoints are called a, b, c and so on, and belong to the nodes emqx@a, emqx@b and so on.
type site struct {
	*challenge.Challenger
	t       *testing.T
	records challenge.Records
	hooks   challenge.Hooks
	name    string // Of the upstream.
	holds   balancer.Firmness
	backup  string // The endpoint that is a backup, or "".
	pool    *balancer.Pool
	stop    func()

	mu          sync.Mutex
	nodes       map[string]behaviour
	gossipDelay time.Duration
	sent        map[string]int // The challenges since the latest call of wantSent.
}

// withSite runs a test once the first challenges of these nodes are over.
func withSite(t *testing.T, nodes []behaviour, test func(t *testing.T, s *site), changes ...func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{
			t: t, records: challenge.Records{Store: records.New("edge")}, hooks: challenge.Hooks{Authenticate: true},
			name: "emqx", holds: balancer.Always, nodes: make(map[string]behaviour), sent: make(map[string]int),
		}
		for i, node := range nodes {
			s.nodes[string(rune('a'+i))] = node
		}
		for _, change := range changes {
			change(s)
		}
		s.start()
		defer func() { s.stop() }()
		synctest.Sleep(time.Minute)
		test(t, s)
	})
}

// start begins a process, which has its own pool. It returns before the process has sent a challenge.
func (s *site) start(inherited ...challenge.FormerState) {
	s.Challenger = challenge.New(challenge.Options{Records: s.records, Sender: "mqedge-probe-edge", Log: slog.New(slog.DiscardHandler)})
	for _, state := range inherited {
		s.Restore(state)
	}
	s.Observe(s.hooks)
	s.newPool()
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		<-time.After(300 * time.Millisecond) // It leaves time for the first round.
		s.Run(ctx)
	})
	s.stop = func() {
		cancel()
		running.Wait()
	}
}

// newPool gives the challenger a new pool with all endpoints.
func (s *site) newPool() {
	challenger := s.Challenger
	s.pool = balancer.New(s.name, balancer.Options{Policy: balancer.RoundRobin, MaxFails: 1, OnChange: func(balancer.Change) { challenger.Wake() }})
	s.hasEndpoints(slices.Sorted(maps.Keys(s.nodes))...)
	s.configure()
}

func (s *site) configure() {
	s.Configure(challenge.Config{Upstreams: map[string]challenge.Upstream{s.name: {Pool: s.pool, Send: s.send, Holds: s.holds}}})
}

// restartEdge keeps only the records.
func (s *site) restartEdge() {
	s.stop()
	saved := s.records.Store.Snapshot(time.Now(), false)
	s.mu.Lock()
	s.records = challenge.Records{Store: records.New("edge")}
	s.mu.Unlock()
	must.Succeed(s.t, s.records.Store.Restore(saved, time.Now()))
	s.start()
}

func (s *site) hasEndpoints(addrs ...string) {
	var endpoints []balancer.Endpoint
	for _, addr := range addrs {
		endpoints = append(endpoints, balancer.Endpoint{Addr: addr, Backup: addr == s.backup})
	}
	s.pool.Update(endpoints)
}

// send plays the node and its relay.
func (s *site) send(ctx context.Context, addr string, login probe.ChallengeLogin) probe.ChallengeResult {
	result := s.receive(addr, login)
	if result == "" {
		<-ctx.Done()
		return probe.ChallengeUnanswered
	}
	return result
}

func (s *site) receive(addr string, login probe.ChallengeLogin) probe.ChallengeResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent[addr]++
	node, relay := s.nodes[addr], s.records
	callsHook := node == healthy || node == authorizes && login.Subscribes
	sender, _, _ := strings.Cut(login.ClientID, exhook.ChallengeID("", ""))
	if callsHook && relay.KnowsSender(sender, time.Now()) {
		sighting := challenge.Sighting{Node: nodeAt(addr), Authenticates: node == healthy}
		time.AfterFunc(s.gossipDelay, func() { must.Succeed(s.t, relay.AddSighting(login.ClientID, sighting, time.Now())) })
	}
	return node.result
}

func nodeAt(addr string) challenge.Node { return challenge.Node{Name: "emqx@" + addr} }

// set changes what the nodes at some addresses do from now on, without any news for the edge.
func (s *site) set(node behaviour, addrs ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, addr := range addrs {
		s.nodes[addr] = node
	}
}

// hangUp reports the end of a node's hook connection.
func (s *site) hangUp(addr string) {
	must.Succeed(s.t, s.records.Doubt(nodeAt(addr), time.Now()))
	synctest.Wait()
}

// load reports that a node has loaded its hooks.
func (s *site) load(addr string) {
	s.set(healthy, addr)
	s.hooks.Reports = map[challenge.Node]challenge.Report{nodeAt(addr): {LoadedAt: time.Now()}}
	s.Observe(s.hooks)
	synctest.Wait()
}

// goDown lets a client's connection to an endpoint fail.
func (s *site) goDown(addr string) {
	for {
		lease := must.Value(s.pool.Pick(balancer.PickInfo{}))(s.t)
		if lease.Addr() == addr {
			lease.DoneError(balancer.ConnectFailed, syscall.ECONNREFUSED)
			synctest.Wait()
			return
		}
		lease.Done(balancer.Broken)
	}
}

// wantClientsAt checks which endpoints get new clients, such as "a c".
func (s *site) wantClientsAt(want string) {
	s.t.Helper()
	used := make(map[string]bool)
	for range 12 {
		if lease, err := s.pool.Pick(balancer.PickInfo{}); err == nil {
			used[lease.Addr()] = true
			lease.Done(balancer.Broken)
		}
	}
	if got := strings.Join(slices.Sorted(maps.Keys(used)), " "); got != want {
		s.t.Errorf("endpoints that get clients = %q, want %q", got, want)
	}
}

func (s *site) wantFailures(want string) {
	s.t.Helper()
	var addrs []string
	for key := range s.Failures() {
		addrs = append(addrs, key[1])
	}
	if got := strings.Join(slices.Sorted(slices.Values(addrs)), " "); got != want {
		s.t.Errorf("endpoints with a failure = %q, want %q", got, want)
	}
}

// takeSent returns the number of challenges of each endpoint since the previous call.
func (s *site) takeSent() map[string]int {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	sent := s.sent
	s.sent = make(map[string]int)
	return sent
}

func (s *site) wantSent(want map[string]int) {
	s.t.Helper()
	if got := s.takeSent(); !maps.Equal(got, want) {
		s.t.Errorf("challenges = %v, want %v", got, want)
	}
}
