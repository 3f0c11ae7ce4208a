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
	// A login that stalls is given up early at first. During a split, it depends on the client id whether a login stalls, and the next has another.
	minLoginTime = 3 * time.Second
	maxLoginTime = 30 * time.Second
	// maxPauses limits the time after a refusal, in multiples of the time between attempts to reach a node that is down.
	maxPauses = 8
)

// contact is the result of the latest attempt to use a node.
type contact uint8

const (
	loggingIn   contact = iota // The node has not answered.
	unreachable                // It accepts no TCP connections, or closes them without a response.
	refused                    // It has refused the login or the subscription, or has closed the connection before it heard itself.
	open
)

// observation is what a link has seen in one round.
type observation struct {
	contact contact
	err     error           // Why the contact is not open.
	lost    bool            // A connection has ended, so the node may have restarted.
	heard   map[string]bool // The nodes whose messages have arrived.
	excused bool            // The contact is refused, but the account works at no other node either.
}

func (o *observation) setOpen() {
	o.contact = open
	o.err = nil
	o.excused = false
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

func (b *backoff) extendPause() { b.pause = min(2*b.pause, maxPauses*b.minPause) }

// link keeps a connection to one node.
type link struct {
	node      string
	addresses []string
	slot      int           // Its name in topics.
	minPause  time.Duration // Between two attempts to connect.
	check     *Check
	stop      context.CancelFunc

	mu         sync.Mutex
	current    int           // The index of the address that is in use, or is tried next.
	client     *probe.Client // Nil between connections.
	number     uint64        // That of the client; see [Connection].
	subscribed []string      // The topics of the client.
	seen       observation   // Its field heard is not used.
	heard      map[int]bool  // The slots whose messages have arrived in this round.
}

// run connects again and again until ctx ends. It tries the addresses of the node in turn.
func (l *link) run(ctx context.Context) {
	timing := newBackoff(l.minPause)
	for {
		address, _ := l.usableAddress()
		worked, err := l.connect(ctx, address, timing.loginTime)
		if ctx.Err() != nil {
			return
		}
		var result contact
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
		l.noteEnd(result, err, worked)
		if worked {
			l.check.lost(l)
		}
		if result == unreachable && !wasUnreachable {
			l.check.notifyChanged() // A quick restart may be over before the end of the round.
		}
		if result == refused {
			l.setExcused(!l.check.worksElsewhere(ctx, l))
		}
		if !beat.Sleep(ctx, timing.pause) {
			return
		}
	}
}

// noteEnd notes how an attempt has ended, forgets the messages that its connection has received, and turns to the next address.
func (l *link) noteEnd(result contact, err error, worked bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	stillExcused := l.seen.excused && result == refused
	l.seen = observation{contact: result, err: err, lost: l.seen.lost || worked, excused: stillExcused}
	l.heard = nil
	l.current = (l.current + 1) % len(l.addresses)
}

func (l *link) setExcused(excused bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen.excused = excused
}

func (l *link) isUnreachable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen.contact == unreachable
}

// usableAddress returns the link's current address, and false if the node is known to refuse the check or to be unreachable.
func (l *link) usableAddress() (address string, usable bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.addresses[l.current], l.seen.contact == open || l.seen.contact == loggingIn
}

// connect is the life of one connection. It reports whether the node has heard itself on it.
func (l *link) connect(ctx context.Context, address string, loginTime time.Duration) (worked bool, err error) {
	login, topics := l.check.login()
	login.Topics = topics.receivedBy(l.slot)
	opening, cancel := context.WithTimeout(ctx, loginTime)
	client, err := login.Open(opening, address)
	cancel()
	if err != nil {
		return false, err
	}
	defer client.Close()
	l.check.loggedIn(address)
	defer context.AfterFunc(ctx, client.Interrupt)()
	l.setClient(client, login.Topics)
	defer l.setClient(nil, nil)
	l.check.opened(l)
	for {
		topic, err := client.Receive()
		if err != nil {
			return worked, err
		}
		from, ok := topics.sender(topic)
		if !ok {
			continue
		}
		if from == l.slot {
			worked = true
		}
		l.hear(from)
	}
}

// setClient notes the beginning of a connection, or with nil its end.
func (l *link) setClient(c *probe.Client, subscribed []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.client = c
	l.number = 0
	if c != nil {
		l.number = l.check.logins.Add(1)
	}
	l.subscribed = subscribed
	// EMQX can be set to accept the login, and to disconnect for the first message. So a refusal stands until the node has heard itself.
	wasRefused := l.seen.contact == refused
	if c != nil && !wasRefused {
		l.seen.setOpen()
	}
}

func (l *link) connectionNumber() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.number
}

// hear notes a message from the link with a slot.
func (l *link) hear(from int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from == l.slot {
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
	lacking := slices.DeleteFunc(t.receivedBy(l.slot), func(topic string) bool { return slices.Contains(l.subscribed, topic) })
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

// take returns what the link has seen since the previous call.
func (l *link) take(slots []*link) observation {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := l.seen
	seen.heard = make(map[string]bool)
	for slot, sender := range slots {
		if sender != nil && l.heard[slot] {
			seen.heard[sender.node] = true
		}
	}
	l.seen.lost = false
	l.heard = nil
	return seen
}
