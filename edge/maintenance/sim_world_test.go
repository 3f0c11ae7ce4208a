package maintenance_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	edgeCount   = 3
	clientCount = 24
	tickLength  = time.Second
	// maxSkew is how far the clock of an edge may be from the true time.
	maxSkew = 3 * time.Second
	// maxDelay is the longest time that a client takes to connect again.
	maxDelay = 10 * time.Second
	// withdrawalMemory is how long gossip remembers a withdrawal. It is shorter than in reality, so that evictions outlast it.
	withdrawalMemory = 8 * time.Second
)

// side identifies an upstream under all of its names. The listener sends a share of the clients to green, and the rest to blue.
type side int

const (
	blue side = iota
	green
)

// name returns the name that the upstream has after a number of renames.
func (s side) name(renames int) string {
	return [...][maxRenames + 1]string{{"blue", "blue2", "blue3"}, {"green", "green2", "green3"}}[s][renames]
}

const maxRenames = 2

// broker is an endpoint.
type broker struct {
	index               int
	side                side
	host, address, name string
	failing             bool // It fails its check, but its connections stay open.
	unready             bool // Discovery keeps it out of the pool, but it exists and its connections stay open.
	fault               fault
	endsSessions        bool      // It is EMQX 6.
	withdrawn           time.Time // Zero while it is announced.
}

const (
	brokerCount = 5
	// announcedBroker is the broker that gossip announces and withdraws.
	announcedBroker = 2
)

// world is everything in one run of the simulation.
type world struct {
	seed   uint64
	random *rand.Rand
	now    time.Time // The true time.

	// These do not change during a run.
	over     time.Duration // drain.over
	onDown   bool          // Clients leave a failing endpoint.
	moveLive bool          // The upstreams have `move: live`.
	moveTime time.Duration // The minimum time of a live move.
	chaotic  bool          // Clients behave randomly, and bans may expire. Without that, two runs can be compared.

	shareInFile int
	edges       []*modelEdge
	brokers     []*broker
	clients     []*client
	refusing    [2]bool // By side.
	network     network
	commands    []*command // In the order in which they were given.
	waits       []*wait
	losses      []loss // Those on which the operator relies to be told.

	lastClose       time.Time
	lastEviction    time.Time      // The latest close that was not part of a rebalance.
	verdicts        []string       // Of the waits that have ended.
	upgradeTime     time.Duration  // How long any edge has been upgrading.
	sessionMissed   bool           // A client has not found a session that had not expired.
	rebalancesEnded bool           // All rebalances are long past.
	seen            map[string]int // How often each noteworthy thing has happened.
	tracing         bool
	trace           []string
	violation       string // The first one.
}

func startOfTime() time.Time { return time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC) }

func newWorld(seed uint64, tracing bool) *world {
	w := &world{seed: seed, random: rand.New(rand.NewPCG(seed, 0)), now: startOfTime(), seen: make(map[string]int), tracing: tracing}
	w.over, w.shareInFile, w.onDown = w.seconds(1, 8), oneOf(w, 0, 25_000, 50_000), w.chance(50)
	// The first host has an endpoint of each upstream.
	for i, place := range [brokerCount]struct {
		side       side
		host, port int
	}{{blue, 1, 1883}, {blue, 2, 1883}, {blue, 3, 1883}, {green, 1, 2883}, {green, 4, 1883}} {
		host := fmt.Sprint("192.0.2.", place.host)
		w.brokers = append(w.brokers, &broker{index: i, side: place.side, host: host, address: fmt.Sprint(host, ":", place.port), name: fmt.Sprint("node", i)})
	}
	for i := range edgeCount {
		e := &modelEdge{w: w, index: i, host: fmt.Sprint("edge", i), skew: time.Duration(w.random.Int64N(int64(2*maxSkew))) - maxSkew}
		w.edges = append(w.edges, e)
	}
	oldTLS := oneOf(w, 0, 0, 10, 90) // In percent of the clients.
	crowded := w.chance(30)          // The guard reacts to refusals only if one edge has many clients.
	for i := range clientCount {
		c := &client{id: fmt.Sprint("client", i), key: uint64(i + 1), persistent: w.chance(70), oldTLS: w.chance(oldTLS), position: w.random.IntN(100_000), delay: oneOf(w, 0, 0, time.Second, 2*time.Second, maxDelay/2, maxDelay)}
		if c.cleanStart = i%7 == 6; i%5 == 4 {
			c.expiry = maxDelay / 3
		}
		if c.edge = oneOf(w, w.edges...); crowded && w.chance(80) {
			c.edge = w.edges[0]
		}
		w.clients = append(w.clients, c)
	}
	for _, e := range w.edges {
		e.boot()
	}
	w.meet()
	late := oneOf(w, w.brokers...)
	late.failing = w.chance(70) // It starts after the clients have connected, so a rebalance has work to do.
	for _, c := range w.clients {
		w.connect(c)
	}
	late.failing = false
	return w
}

// tick lets a second pass.
func (w *world) tick() {
	w.now = w.now.Add(tickLength)
	if slices.ContainsFunc(w.edges, (*modelEdge).upgrading) {
		w.upgradeTime += tickLength
	}
	w.finishLiveMoves()
	w.gossip()
	for _, e := range w.edges {
		e.tick()
	}
	w.deliver()
	w.pollWaits()
	w.runClients()
}

// moment lets a little time pass, so that two actions never have the same time.
func (w *world) moment() { w.now = w.now.Add(time.Millisecond) }

func (w *world) chance(percent int) bool { return w.random.IntN(100) < percent }

func (w *world) seconds(from, to int) time.Duration {
	return time.Duration(from+w.random.IntN(to-from+1)) * time.Second
}

func oneOf[T any](w *world, choices ...T) T { return choices[w.random.IntN(len(choices))] }

func (w *world) logf(format string, args ...any) {
	if w.tracing {
		w.trace = append(w.trace, fmt.Sprintf("%7.3f ", w.now.Sub(startOfTime()).Seconds())+fmt.Sprintf(format, args...))
	}
}

// violate records that an invariant does not hold. The trace ends there.
func (w *world) violate(invariant, format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf("%q does not hold: ", invariant) + fmt.Sprintf(format, args...)
		w.logf("%s", w.violation)
		w.tracing = false
	}
}
