package delivery

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer/probe"
	"github.com/mqedge/mqedge/proxy/dial"
)

const (
	// A login that stalls is given up early at first. During a split, it depends on the client id whether a login stalls, and the next has another.
	minLoginTime, maxLoginTime = 3 * time.Second, 30 * time.Second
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
}

// link keeps a connection to one node.
type link struct {
	node      string
	addresses []string
	slot      int           // Its name in topics.
	minPause  time.Duration // Between two attempts to connect.
	check     *Check
	stop      context.CancelFunc

	mu         sync.Mutex
	client     *probe.Client // Nil between connections.
	subscribed []string      // The topics of the client.
	seen       observation   // Without the nodes that it has heard,
	heard      map[int]bool  // which are here, by slot.
}

// run connects again and again until ctx ends.
func (l *link) run(ctx context.Context) {
	loginTime, pause := minLoginTime, l.minPause
	for attempt := 0; ; attempt++ {
		worked, err := l.connect(ctx, l.addresses[attempt%len(l.addresses)], loginTime)
		if ctx.Err() != nil {
			return
		}
		result := loggingIn
		switch {
		case worked:
			loginTime, pause = minLoginTime, l.minPause
		case errors.Is(err, probe.ErrUnreachable):
			result, loginTime, pause = unreachable, minLoginTime, l.minPause
		case dial.IsTimeout(err):
			loginTime = min(2*loginTime, maxLoginTime)
		default:
			result, pause = refused, min(2*pause, maxPauses*l.minPause)
		}
		l.mu.Lock()
		l.seen = observation{contact: result, err: err, lost: l.seen.lost || worked}
		l.heard = nil
		l.mu.Unlock()
		if worked {
			l.check.lost(l)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// connect is the life of one connection. It reports whether the node has heard itself on it.
func (l *link) connect(ctx context.Context, address string, loginTime time.Duration) (worked bool, err error) {
	login, topics := l.check.login(l)
	opening, cancel := context.WithTimeout(ctx, loginTime)
	client, err := login.Open(opening, address)
	cancel()
	if err != nil {
		return false, err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, client.Interrupt)()
	l.setClient(client, login.Topics)
	defer l.setClient(nil, nil)
	l.check.opened(l)
	for {
		topic, err := client.Receive()
		if err != nil {
			return worked, err
		}
		if from, ok := topics.sender(topic); ok {
			worked = worked || from == l.slot
			l.hear(from)
		}
	}
}

func (l *link) setClient(c *probe.Client, subscribed []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.client = c
	l.subscribed = subscribed
	if c != nil && l.seen.contact != refused { // EMQX can be set to accept the login, and to disconnect for the first message.
		l.seen.contact, l.seen.err = open, nil
	}
}

func (l *link) hear(from int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from == l.slot {
		l.seen.contact, l.seen.err = open, nil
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
	l.seen.lost, l.heard = false, nil
	return seen
}

func randomName() string { return strings.ToLower(rand.Text()[:8]) }
