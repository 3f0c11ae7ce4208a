package delivery

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// The login timeout starts short, and doubles after each timeout. In a partitioned cluster, logins stall only for some client ids, so a
	// quick retry with a new id may succeed.
	minLoginTime = 3 * time.Second
	maxLoginTime = 30 * time.Second
	// After refusals, the pause between attempts grows to at most maxPauseFactor times minPause.
	maxPauseFactor = 8
)

// connState is the result of the latest attempt to connect to a node.
type connState uint8

const (
	loggingIn   connState = iota // The node has not answered.
	unreachable                  // It accepts no TCP connections, or closes them without a response.
	refused                      // It has refused the login or the subscription, or closed before the link's own message came back.
	open
)

// observation is what a link has seen in one round.
type observation struct {
	state          connState
	err            error           // Why the state is not open.
	lost           bool            // A connection has ended, so the node may have restarted.
	heard          map[string]bool // The nodes whose messages have arrived.
	accountAtFault bool            // The node refuses the check's account, and no other node accepts it, so the node is not to blame.
}

func (o *observation) setOpen() {
	o.state = open
	o.err = nil
	o.accountAtFault = false
}

// backoff is the timing of a link's attempts to connect.
type backoff struct {
	loginTime time.Duration // How long the next login may take.
	pause     time.Duration // Until the next attempt.
	minPause  time.Duration
}

func newBackoff(minPause time.Duration) backoff {
	return backoff{loginTime: minLoginTime, pause: minPause, minPause: minPause}
}

func (b *backoff) reset() { *b = newBackoff(b.minPause) }

func (b *backoff) extendLogin() { b.loginTime = min(2*b.loginTime, maxLoginTime) }

func (b *backoff) extendPause() { b.pause = min(2*b.pause, maxPauseFactor*b.minPause) }

// link keeps the check's MQTT connection to one node, and records whose test messages arrive on it. Each link also subscribes to its own
// messages, which shows that the connection works.
type link struct {
	node      string
	addresses []string
	index     int           // Identifies the link in topic names.
	minPause  time.Duration // The minimum time between two attempts to connect.
	check     *Check
	stop      context.CancelFunc

	mu         sync.Mutex
	current    int           // The index of the address that is in use, or is tried next.
	client     *probe.Client // Nil between connections.
	connNumber uint64        // The current [Connection].Number, or 0 between connections.
	subscribed []string      // The topics that client has subscribed to.
	seen       observation   // Its field heard is not used.
	heard      map[int]bool  // The indexes of the links whose messages have arrived in this round.
}

// run connects again and again until ctx ends. It tries the addresses of the node in turn.
func (l *link) run(ctx context.Context) {
	timing := newBackoff(l.minPause)
	for {
		address, _ := l.usableAddress()
		worked, err := l.runConnection(ctx, address, timing.loginTime)
		if ctx.Err() != nil {
			return
		}
		var result connState
		switch {
		case worked:
			result = loggingIn // Nothing is known about the node until the next login.
			timing.reset()
		case errors.Is(err, probe.ErrUnreachable):
			result = unreachable
			timing.reset()
		case dial.IsTimeout(err):
			result = loggingIn
			timing.extendLogin()
		default:
			result = refused
			timing.extendPause()
		}
		wasUnreachable := l.isUnreachable()
		l.endAttempt(result, err, worked)
		if worked {
			l.check.onConnectionLost(l)
		}
		if result == unreachable && !wasUnreachable {
			l.check.notifyChanged() // A quick restart may be over before the end of the round.
		}
		if result == refused {
			l.setAccountAtFault(!l.check.worksElsewhere(ctx, l))
		}
		if !beat.Sleep(ctx, timing.pause) {
			return
		}
	}
}

// endAttempt records how an attempt has ended, forgets the messages that its connection has received, and turns to the next address.
func (l *link) endAttempt(result connState, err error, worked bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	stillAtFault := l.seen.accountAtFault && result == refused
	l.seen = observation{state: result, err: err, lost: l.seen.lost || worked, accountAtFault: stillAtFault}
	l.heard = nil
	l.current = (l.current + 1) % len(l.addresses)
}

func (l *link) setAccountAtFault(atFault bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen.accountAtFault = atFault
}

func (l *link) isUnreachable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen.state == unreachable
}

// usableAddress returns the link's current address, and false if the node is known to refuse the check or to be unreachable.
func (l *link) usableAddress() (address string, usable bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.addresses[l.current], l.seen.state == open || l.seen.state == loggingIn
}

// runConnection logs in, and receives messages until the connection ends. worked reports whether the link's own message came back.
func (l *link) runConnection(ctx context.Context, address string, loginTime time.Duration) (worked bool, err error) {
	login, topics := l.check.login()
	login.Topics = topics.receivedBy(l.index)
	opening, cancel := context.WithTimeout(ctx, loginTime)
	client, err := login.Open(opening, address)
	cancel()
	if err != nil {
		return false, err
	}
	defer client.Close()
	l.check.onLogin(address)
	defer context.AfterFunc(ctx, client.Interrupt)()
	l.setClient(client, login.Topics)
	defer l.setClient(nil, nil)
	l.check.onConnected(l)
	stopConfirming := l.startConfirming(ctx, address, client.Interrupt)
	defer stopConfirming()
	for {
		topic, err := client.Receive()
		if err != nil {
			return worked, err
		}
		from, ok := topics.sender(topic)
		if !ok {
			continue
		}
		if from == l.index {
			worked = true
		}
		l.recordMessage(from)
	}
}

// setClient records that a connection has begun or, if c is nil, has ended.
func (l *link) setClient(c *probe.Client, subscribed []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.client = c
	l.connNumber = 0
	if c != nil {
		l.connNumber = l.check.logins.Add(1)
	}
	l.subscribed = subscribed
	// EMQX can be set to accept the login, and to disconnect for the first message. So a refusal stands until the link's own message is back.
	wasRefused := l.seen.state == refused
	if c != nil && !wasRefused {
		l.seen.setOpen()
	}
}

func (l *link) connectionNumber() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.connNumber
}

// recordMessage records a message from the link whose index is from.
func (l *link) recordMessage(from int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from == l.index {
		l.seen.setOpen()
	}
	if l.heard == nil {
		l.heard = make(map[int]bool)
	}
	l.heard[from] = true
}

// subscribe adds the subscriptions that the connection lacks, if there is one.
func (l *link) subscribe(t topics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.client == nil {
		return
	}
	lacking := slices.DeleteFunc(t.receivedBy(l.index), func(topic string) bool { return slices.Contains(l.subscribed, topic) })
	if len(lacking) > 0 {
		l.client.Subscribe(lacking)
		l.subscribed = append(l.subscribed, lacking...)
	}
}

// publish sends the name of the node to a topic, if there is a connection.
func (l *link) publish(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.client != nil {
		l.client.Publish(topic, l.node)
	}
}

// takeObservation returns what the link has seen since the previous call.
func (l *link) takeObservation(linkByIndex []*link) observation {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := l.seen
	seen.heard = make(map[string]bool)
	for index, sender := range linkByIndex {
		if sender != nil && l.heard[index] {
			seen.heard[sender.node] = true
		}
	}
	l.seen.lost = false
	l.heard = nil
	return seen
}
