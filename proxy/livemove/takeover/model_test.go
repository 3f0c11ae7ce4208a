package takeover

import (
	"bytes"
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

const modelSeeds = 10_000

// kind describes a CONNECT.
type kind struct {
	level          byte
	clean, will    bool
	id             string
	props, willing []byte // the properties of the packet and of its will
}

var (
	expiry    = []byte{0x11, 0, 0, 1, 0}
	willDelay = []byte{0x18, 0, 0, 0, 5}
	aliasMax  = []byte{0x22, 0, 8}

	movableKinds = []kind{
		{level: 4, id: "a"},
		{level: 5, clean: true, props: aliasMax},
		{level: 5, id: "a", props: expiry},
		{level: 5, id: "a", clean: true, will: true},
		{level: 5, id: "a", clean: true, will: true, props: slices.Concat(aliasMax, expiry), willing: willDelay},
	}
)

func (k kind) connect() []byte {
	return testmqtt.Login{
		Level: k.level, KeepAlive: 60, Persistent: !k.clean, Properties: k.props,
		ClientID: k.id, Will: k.will, WillProperties: k.willing, Username: "user", Password: "secret",
	}.Packet()
}

// fault is a bug that is injected to show that the model notices it.
type fault struct {
	impatient  bool                // the client is released while a login is outstanding
	unprepared bool                // the first CONNECT is sent as it is
	begin      func(*Session)      // runs before each move
	event      func(*Move, *model) // runs after each event of a move
}

// search is the caller's part of a move, as packages livemove and reach play it.
type search struct {
	step  searchStep
	tries int
}

type searchStep int

const (
	awaitsReady searchStep = iota
	awaitsConnack
	awaitsLogout  // A node has found no session.
	awaitsMove    // No login is outstanding.
	awaitsDeposit // The will is being deposited.
)

// model relays one client as the edge does, moves it now and then, and lets everything else happen in a random order.
type model struct {
	rand    *rand.Rand
	fault   fault
	kind    kind
	device  device
	cluster cluster
	nodes   []*channel // the open ones

	session *Session
	move    *Move
	peers   [3]*link
	old     *channel
	next    *channel
	search  search
	ended   bool
	results []Result

	stormy bool // things go wrong
	kicked bool
	// excused is set if a node died or refused at a moment at which no edge could get the will published.
	excused bool
}

func newModel(seed uint64, f fault) *model {
	r := rand.New(rand.NewPCG(seed, 0))
	m := &model{rand: r, fault: f, kind: movableKinds[r.IntN(len(movableKinds))], stormy: r.IntN(3) > 0}
	level := m.kind.level
	m.device = device{level: level, incoming: map[uint16]byte{}, outgoing: map[uint16]byte{}}
	m.cluster = cluster{rand: r, level: level, persistent: level == 4 || bytes.Contains(m.kind.props, expiry), lossy: m.stormy && r.IntN(3) == 0}
	m.cluster.earlyConnack = m.oneIn(2)
	m.cluster.endsSessions = m.stormy && !m.cluster.persistent && m.oneIn(8)

	first := m.kind.connect()
	if !f.unprepared {
		first = Prepare(first)
	}
	m.old = m.dial(accepts)
	m.old.connect, _ = mqtt.SplitConnect(first)
	m.old.online, m.old.will, m.old.session.nextID = true, m.kind.will, uint16(65536-r.IntN(40))
	m.cluster.owner = m.old
	m.session, _ = newSession(m.kind.connect(), m.cluster.connack(0, 0, aliasMaximum))
	m.peers = [3]*link{&m.device.link, &m.old.link}
	return m
}

func (m *model) dial(b behaviour) *channel {
	m.nodes = append(m.nodes, &channel{behaviour: b})
	return m.nodes[len(m.nodes)-1]
}

func (m *model) oneIn(n int) bool { return m.rand.IntN(n) == 0 }

// runModel returns the results of the moves, and the rule that was broken, if any.
func runModel(seed uint64, f fault) (results []Result, broken violation) {
	defer func() {
		if p := recover(); p != nil {
			var ok bool
			if broken, ok = p.(violation); !ok {
				panic(p)
			}
		}
	}()
	m := newModel(seed, f)
	for range 600 {
		m.act()
		m.progress()
	}
	m.quiesce()
	m.checkEnd()
	return m.results, ""
}

// act starts something new.
func (m *model) act() {
	d := &m.device
	switch m.rand.IntN(60) {
	case 0, 1, 2:
		m.cluster.publish()
	case 3, 4:
		if m.stormy && m.oneIn(60) {
			d.publish(0, aliasProperty)
		} else {
			d.publish(byte(m.rand.IntN(3)), []byte{0x26}, str("#"), str("##"))
		}
	case 5:
		d.pings++
		d.toEdge.write(packet(mqtt.PingreqType))
	case 6, 7:
		m.begin()
	case 10:
		if m.move != nil && m.search.step == awaitsConnack { // A login may take any time.
			m.tick(1)
			m.move.ticks = 0
		}
	case 8:
		if m.move == nil {
			m.session = restore(m.session.Save())
		}
	case 9:
		if m.stormy && m.move != nil && m.oneIn(2) {
			m.mishap()
		}
	}
}

func (m *model) begin() {
	if m.move != nil || m.ended || m.device.eofSeen || m.session.Obstacle() != None {
		return
	}
	m.search, m.next = search{tries: 1 + m.rand.IntN(3)}, &channel{dead: true}
	if m.fault.begin != nil {
		m.fault.begin(m.session)
	}
	m.move = m.session.Begin()
	m.obey()
}

func (m *model) mishap() {
	d := &m.device
	switch m.rand.IntN(8) {
	case 0: // The client vanishes, perhaps within a packet.
		if !d.toEdge.closed {
			d.toEdge.bytes, d.toEdge.closed = d.toEdge.bytes[:m.rand.IntN(len(d.toEdge.bytes)+1)], true
		}
	case 1:
		d.saidGoodbye = d.saidGoodbye || !d.toEdge.closed
		d.toEdge.write(packet(mqtt.DisconnectType))
		d.toEdge.closed = true
	case 2, 3:
		if m.move.phase < returning && m.search.step != awaitsLogout {
			m.cluster.kill(m.next)
			m.next.toEdge.bytes = m.next.toEdge.bytes[:m.rand.IntN(len(m.next.toEdge.bytes)+1)]
		}
	case 4:
		if m.old.online {
			m.cluster.kick(m.old, mqtt.AdministrativeAction)
			m.kicked = true
		}
	default:
		m.tick(1 + m.rand.IntN(Patience))
	}
}

func (m *model) tick(n int) {
	for ; n > 0 && m.move != nil; n-- {
		m.move.Tick()
		m.obey()
	}
}

// progress lets one peer, or the edge, go on with what is under way.
func (m *model) progress() {
	d := &m.device
	switch n := m.rand.IntN(9); n {
	case 0, 1, 2:
		m.read(Peer(n))
	case 3:
		d.read()
	case 4:
		if len(d.responses) > 0 && m.oneIn(4) {
			d.respond(m.rand.IntN(len(d.responses)))
		} else if len(d.responses) > 0 {
			d.respond(0)
		}
	case 5:
		if m.move != nil {
			m.logIn()
			m.obey()
		}
	default:
		if m.nodes = slices.DeleteFunc(m.nodes, func(ch *channel) bool { return ch.dead }); len(m.nodes) > 0 {
			m.cluster.step(m.nodes[m.rand.IntN(len(m.nodes))])
		}
	}
	require(m.cluster.wills == 0 || !m.serving() || m.old.dead || m.move != nil, "a false will was published")
}

func (m *model) serving() bool { return !m.ended && !m.device.toEdge.closed }

// logIn takes the next step of the search.
func (m *model) logIn() {
	s, ch := &m.search, m.next
	connack, _, _ := mqtt.SplitPacket(ch.toEdge.bytes)
	response, _, _ := parseConnack(connack, m.kind.level)
	switch s.step {
	case awaitsReady:
		switch obstacle, decided := m.move.Ready(); {
		case obstacle != None || s.tries == 0:
			s.step = awaitsMove
			m.move.GiveUp(cmp.Or(obstacle, Unreachable))
		case decided && m.stormy && m.oneIn(3):
			m.connect(behaviour(m.rand.IntN(int(lowersLimits)+1)), awaitsConnack)
		case decided:
			m.connect(accepts, awaitsConnack)
		}
	case awaitsConnack:
		switch {
		case m.fault.impatient && m.oneIn(4):
			s.step = awaitsMove
			m.move.GiveUp(TimedOut)
		case ch.behaviour == hangs && m.oneIn(8): // The reset keeps it from reading the CONNECT.
			m.cluster.kill(ch)
			m.failed(TimedOut)
		case connack == nil && ch.dead:
			m.failed(NewNodeClosed)
		case connack == nil:
		case response.ReasonCode != 0:
			m.failed(Refused)
		case !response.SessionPresent:
			ch.fromEdge.write(packet(mqtt.DisconnectType))
			s.step = awaitsLogout
		default:
			s.step, m.peers[New] = awaitsMove, &ch.link
			m.move.Accepted()
		}
	case awaitsLogout:
		if ch.dead {
			m.failed(SessionMissing)
		}
	case awaitsMove:
		if m.move.WantsRescue() {
			ch.fromEdge.closed, m.peers[New] = true, nil
			m.connect(accepts, awaitsDeposit)
		}
	case awaitsDeposit:
		if connack != nil {
			s.step = awaitsMove
			m.move.End()
		}
	}
}

func (m *model) connect(b behaviour, then searchStep) {
	connect, _ := m.session.Connect()
	m.next, m.search.step = m.dial(b), then
	m.next.fromEdge.write(connect)
}

func (m *model) failed(why Reason) {
	m.search = search{awaitsReady, m.search.tries - 1}
	m.move.Failed(why)
}

// read lets the edge read some bytes of a peer, or its close.
func (m *model) read(from Peer) {
	l := m.peers[from]
	if l == nil || m.ended || l.eofSeen || m.move != nil && !m.move.Reads(from) {
		return
	}
	n := len(l.toEdge.bytes)
	if m.oneIn(2) {
		n = min(n, m.rand.IntN(12))
	}
	p := l.toEdge.bytes[:n]
	l.toEdge.bytes = l.toEdge.bytes[n:]
	l.eofSeen = n == 0 && len(l.toEdge.bytes) == 0 && l.toEdge.closed
	switch {
	case m.move != nil && l.eofSeen:
		m.move.Closed(from)
		m.obey()
	case m.move != nil:
		m.move.Receive(from, p)
		m.obey()
	case from == Client:
		m.session.FromClient(p)
		m.old.fromEdge.write(p)
		m.old.fromEdge.closed = l.eofSeen
	case l.eofSeen:
		m.ended = true
	default:
		m.session.FromServer(p)
		m.device.fromEdge.write(p)
	}
}

// obey does what the Move asks for.
func (m *model) obey() {
	if m.fault.event != nil {
		m.fault.event(m.move, m)
	}
	for to, l := range m.peers {
		if p := m.move.Output(Peer(to)); l != nil {
			l.fromEdge.write(p)
		}
	}
	result, done := m.move.Result()
	if !done {
		return
	}
	require(m.next.dead || len(m.next.toEdge.bytes) > 0 || m.peers[New] != nil, "the client was released while a login was outstanding")
	require(result.Reason != SessionEnded || m.cluster.endsSessions && m.cluster.wills <= 1, "a session has ended with %d wills", m.cluster.wills)
	require(m.stormy || result.Outcome == Moved, "a move failed without a cause: %v", result.Reason)
	require((result.Outcome == Moved) == (result.Reason == None), "the outcome %d has the reason %q", result.Outcome, result.Reason)
	switch result.Outcome {
	case Moved:
		require(m.next.behaviour == accepts || m.next.behaviour == lowersLimits && m.kind.level == 4, "the client moved to an unfit node")
		// A node that dies with the client in its care loses the will, with or without an edge.
		m.excused = m.excused || m.next.dead
		m.old, m.next = m.next, m.old
	case Stayed:
		require(!m.old.frozen, "the client stayed with a node that delivers nothing")
	case Ended:
		m.ended, m.old.fromEdge.closed = true, true
		m.excused = m.excused || m.peers[New] != nil && m.next.dead && !m.move.closed[New]
		if m.kind.level == mqtt.Level5 && m.move.MayDisconnect() {
			m.device.fromEdge.write(mqtt.AppendDisconnect(nil, mqtt.UseAnotherServer))
		}
	}
	m.next.fromEdge.closed = true
	m.old.fromEdge.closed = m.old.fromEdge.closed || m.device.eofSeen
	m.peers[Old], m.peers[New], m.move = &m.old.link, nil, nil
	m.results = append(m.results, result)
}

// quiesce lets everything that is under way finish.
func (m *model) quiesce() {
	for range 100_000 {
		busy := m.move != nil || len(m.device.responses) > 0 || !m.ended && len(m.device.toEdge.bytes)+len(m.old.toEdge.bytes) > 0
		busy = busy || !m.ended && (m.device.toEdge.closed || m.old.dead)
		if p, _, _ := mqtt.SplitPacket(m.device.fromEdge.bytes); p != nil {
			busy = true
		}
		for _, ch := range m.nodes {
			busy = busy || !ch.dead && (len(ch.fromEdge.bytes) > 0 || ch.fromEdge.closed)
		}
		if !busy {
			return
		}
		m.progress()
	}
	require(false, "the connection is stuck")
}

func (m *model) checkEnd() {
	d, c := &m.device, &m.cluster
	if m.serving() {
		require(c.wills == 0, "a false will was published")
		require(len(c.received) == int(d.published), "a message from the client was lost")
		for _, number := range c.mustArrive {
			require(slices.Contains(d.received, number), "a message for the client was lost")
		}
		require(d.pings == 0, "a PINGRESP was lost")
		require(len(d.incoming)+len(d.outgoing)+len(m.old.session.inflight) == 0, "an exchange was never finished")
		require(m.session.transient == nil && m.session.runLen == 0, "an idle Session holds on to state")
		// Now the client vanishes.
		d.toEdge.closed = true
		m.quiesce()
	}
	require(c.owner == nil || c.persistent, "a clean session outlived its connection")
	require(!m.kind.will || c.wills > 0 || d.saidGoodbye || m.excused, "the will was lost")
	calm := !slices.ContainsFunc(m.results, func(r Result) bool { return r.Outcome == Ended })
	require(!d.saidGoodbye || c.wills == 0 || !calm || m.kicked, "the will was published after DISCONNECT")
}

func TestMovesKeepEveryRuleInAnyOrderOfEvents(t *testing.T) {
	seen := map[Result]int{}
	for seed := range uint64(modelSeeds) {
		results, broken := runModel(seed, fault{})
		if broken != "" {
			t.Fatalf("seed %d: %s", seed, broken)
		}
		for _, r := range results {
			seen[r]++
		}
	}
	t.Log(seen)
	for _, want := range []Result{
		{Moved, None}, {Stayed, Refused}, {Stayed, SessionMissing}, {Stayed, OldNodeSilent}, {Ended, SessionEnded}, {Stayed, Closing},
		{Stayed, TopicAliases}, {Ended, LimitsDiffer}, {Ended, OldNodeClosed}, {Ended, NewNodeClosed}, {Ended, TimedOut}, {Ended, SessionMissing},
	} {
		if seen[want] == 0 {
			t.Errorf("no move had the outcome %d with the reason %q, only %v", want.Outcome, want.Reason, slices.Collect(maps.Keys(seen)))
		}
	}
}

func TestTheModelNoticesInjectedFaults(t *testing.T) {
	during := func(p phase, do func(*Move)) fault {
		return fault{event: func(m *Move, _ *model) {
			if m.phase == p {
				do(m)
			}
		}}
	}
	for name, c := range map[string]struct {
		fault fault
		want  string
	}{
		"no will delay is added":   {fault{unprepared: true}, "false will"},
		"delivered ids forgotten":  {fault{begin: func(s *Session) { s.runLen = 0 }}, "twice"},
		"topic aliases overlooked": {fault{event: func(m *Move, _ *model) { m.session.obstacle.CompareAndSwap(uint32(TopicAliases), 0) }}, "topic alias"},
		"a ping too many awaited":  {fault{begin: func(s *Session) { s.pings++ }}, "extra PINGRESP"},
		"every repetition dropped": {fault{event: assumeDelivered}, "for the client was lost"},
		"client not held back":     {during(loggingIn, releaseWholePacket), "cannot use"},
		"old node's tail dropped":  {during(draining, func(m *Move) { m.closed[Old], m.oldReportedTakeover = true, true }), "lost"},
		"will not rescued":         {during(rescuingWill, func(m *Move) { m.end(NewNodeClosed) }), "will was lost"},
		"login abandoned":          {fault{impatient: true}, "outstanding"},
		"stays on unknown outcome": {during(returning, func(m *Move) { m.maybeTakenOver = false }), "delivers nothing"},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(modelSeeds) {
				if _, broken := runModel(seed, c.fault); strings.Contains(string(broken), c.want) {
					return
				}
			}
			t.Errorf("no seed found %q", c.want)
		})
	}
}

func assumeDelivered(move *Move, m *model) {
	if move.phase == draining {
		for _, unacknowledged := range m.next.session.inflight {
			move.session.delivered(unacknowledged.id)
		}
	}
}

func releaseWholePacket(m *Move) {
	if p, _, _ := mqtt.SplitPacket(m.in[Client]); len(p) == len(m.in[Client]) {
		m.sendHeldTo(Old)
	}
}
