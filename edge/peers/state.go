package peers

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// The kinds of records that edges share.
const (
	KindHealth  = "vote"
	KindTickets = "tickets"

	KindCertificate = "certificate" // Only released versions write these, which contain private keys.
	KindHolder      = "acme_holder"
	KindOrders      = "acme_orders"
	KindAnswer      = "acme_answer"
	KindClaim       = "acme_claim"
)

// Kinds returns all of them.
func Kinds() []string {
	return []string{KindHealth, KindTickets, KindCertificate, KindHolder, KindOrders, KindAnswer, KindClaim}
}

// Options do not change while the process runs.
type Options struct {
	Log *slog.Logger
	// Answers gets the answers to the challenges of other edges.
	Answers *acme.Answers
}

// Member describes this process as a member of gossip. The zero value is not a member.
type Member struct {
	Node  *gossip.Node
	Share []string // gossip.share: drains, health, tickets, certificates
}

func (m Member) shares(what string) bool { return m.Node != nil && slices.Contains(m.Share, what) }

// sharesTickets is false without encryption: anybody on the network could then read the secrets, and send some.
func (m Member) sharesTickets() bool { return m.shares("tickets") && m.Node.Encrypted() }

// Config is what a reload can change.
type Config struct {
	Upstreams map[string]Upstream
	Tickets   bool // some listener derives its ticket keys from the shared secrets
}

// Upstream is an upstream whose health edges share. They know it by its name.
type Upstream struct {
	Pool *balancer.Pool
	// Probe checks an endpoint that other edges report as failing. It has a timeout of its own.
	Probe func(ctx context.Context, addr string) error
}

// State is the state that edges share, as this edge knows it. It is safe for concurrent use.
type State struct {
	options Options
	secrets certs.SharedSecrets
	probes  *prometheus.CounterVec

	mu      sync.Mutex
	member  Member
	config  Config
	sending map[string]int // Messages on their way, by member.

	certificates []*acme.Certificate // that this edge serves
	complaints   map[string]string   // the latest error of each kind and certificate
}

// New returns the state of a process that is not a member of gossip.
func New(o Options) *State {
	return &State{options: o, probes: newProbeCounter(), sending: make(map[string]int), complaints: make(map[string]string)}
}

// Join replaces the member. Call it between two runs.
func (s *State) Join(m Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member = m
}

// Encrypted reports whether [State.Send] encrypts its messages.
func (s *State) Encrypted() bool {
	node := s.node()
	return node != nil && node.Encrypted()
}

// Configure puts a configuration and what is known of the other edges in force. Call it between two runs.
func (s *State) Configure(c Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.config = c
	if s.member.sharesTickets() {
		s.secrets.Set(decodeSecrets(applying(s.member.Node.Records(), KindTickets)))
	} else {
		s.secrets.Set(nil)
	}
}

// Run exchanges what the member shares until ctx ends.
func (s *State) Run(ctx context.Context) {
	s.mu.Lock()
	m, c := s.member, s.config
	s.mu.Unlock()
	var all sync.WaitGroup
	if m.shares("health") {
		all.Go(func() { s.shareHealth(ctx, m.Node, c.Upstreams) })
	}
	if m.sharesTickets() {
		all.Go(func() { s.shareTickets(ctx, m.Node, c.Tickets) })
	}
	if m.sharesCertificates() {
		all.Go(func() { s.followAnswers(ctx, m.Node) })
		all.Go(func() { s.shareCertificates(ctx, m.Node) })
	}
	all.Wait()
}
