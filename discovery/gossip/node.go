package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/records"
)

// Node is this process as a member of the gossip cluster. Its methods may be called concurrently and, unless documented otherwise, before
// Run. The package documentation describes its parts.
type Node struct {
	o       Options
	name    string
	started time.Time
	bind    netip.AddrPort
	log     *slog.Logger

	ring       *memberlist.Keyring
	keysLoaded problem.Latest
	restoring  sync.Once

	// These parts are safe for concurrent use.
	refusals  *refusals
	contacts  *contacts
	replica   *replica
	forgotten *forgottenMembers
	inbox     *inbox
	outbox    *outbox
	joiner    *joiner
	stateFile *stateFile

	listening sync.Mutex // It guards transport, and serialises the changes that Reload makes to ring. Take it before mu.
	transport *transport // Listen sets it once, so Run reads it without the lock.

	// mu guards the fields below. These parts share one lock, because a message or a call of runDue changes several of them in one step.
	// Only Node and its delegates take it. It is never held while memberlist is called, because memberlist's callbacks take it.
	mu         sync.Mutex
	catalog    *catalog
	schedule   *schedule
	membership *membership
	publisher  *publisher
	spreader   *spreader
	fetcher    *fetcher
	views      *views
	snapshots  *snapshots
	list       *memberlist.Memberlist
	leaving    sync.WaitGroup // The calls of depart that still use list. Run waits for them before it shuts list down.
	maintained time.Time      // When maintain last ran.
	ended      bool           // The loop of Run has ended.
}

// ErrNotRunning means that Run has not begun or has ended.
var ErrNotRunning = errors.New("gossip is not running")

// ErrNoMember means that no live member has the given name.
var ErrNoMember = errors.New("no live member has this name")

// New reads the key file but opens nothing else. Errors name the configuration key to change.
func New(o Options) (*Node, error) {
	o = o.withDefaults()
	n := &Node{
		o:        o,
		started:  time.Now(),
		log:      o.Log,
		refusals: newRefusals(o.Log),
		contacts: newContacts(),
		schedule: &schedule{wake: make(chan struct{}, 1)},
	}
	var err error
	if n.bind, err = parseBind(o.Bind); err != nil {
		return nil, err
	}
	if o.Advertise != "" {
		if _, _, err := splitAdvertise(o.Advertise); err != nil {
			return nil, err
		}
	}
	for _, join := range o.Join {
		if host, port, err := net.SplitHostPort(join); err != nil || host == "" || port == "" {
			return nil, fmt.Errorf("gossip.join %q: expected host:port", join)
		}
	}
	if len(o.Label) > memberlist.LabelMaxSize {
		return nil, fmt.Errorf("gossip.label: %d bytes exceed the maximum of %d", len(o.Label), memberlist.LabelMaxSize)
	}
	if n.name, err = uniqueName(o.Name, n.started); err != nil {
		return nil, err
	}
	keys, err := loadKeys(o.KeyFile)
	if err != nil {
		return nil, err
	}
	if n.ring, err = memberlist.NewKeyring(keys, keys[0]); err != nil {
		return nil, fmt.Errorf("gossip.key_file %s: %w", o.KeyFile, err)
	}
	n.catalog = newCatalog(n.name, o.Allow, o.SuspectLimit, n.refusals)
	n.catalog.isObserver = o.Observe
	if o.Records == nil {
		n.o.Records = records.New(n.name)
	}
	n.replica = newReplica(n.o, n.refusals)
	n.forgotten = &forgottenMembers{store: n.o.Records, log: n.log}
	n.membership = &membership{
		catalog: n.catalog, contacts: n.contacts, forgotten: n.forgotten, schedule: n.schedule, log: n.log, onGone: n.o.MemberGone,
		createdAt: n.started, foreignJoined: make(chan struct{}, 1),
	}
	n.inbox = &inbox{receive: o.Receive, refusals: n.refusals, queue: make(chan direct, maxInbox)}
	n.outbox = newOutbox(n.membership.aliveCount.Load)
	n.publisher = &publisher{catalog: n.catalog, outbox: n.outbox, schedule: n.schedule}
	n.views = &views{catalog: n.catalog, schedule: n.schedule, byService: make(map[string]*view)}
	n.fetcher = &fetcher{catalog: n.catalog, outbox: n.outbox, wake: n.schedule.wake, missing: make(map[string]*missingSet)}
	n.spreader = &spreader{catalog: n.catalog, outbox: n.outbox, schedule: n.schedule, fetcher: n.fetcher, relayed: make(map[string]uint64)}
	n.joiner = &joiner{o: n.o, aliveCount: n.membership.aliveCount.Load, joined: make(chan struct{})}
	n.snapshots = &snapshots{label: o.Label, catalog: n.catalog, membership: n.membership, replica: n.replica}
	handoverState := o.Predecessor.Known
	n.stateFile = &stateFile{
		path: o.StateFile, inherited: handoverState, saveRecords: o.SaveRecords, log: n.log, disk: diskjob.NewRunner(diskjob.SaveTimeout),
	}
	return n, nil
}

// uniqueName appends the start time to the name of the host, so that a restarted process is a new member with its own sequence numbers.
func uniqueName(host string, now time.Time) (string, error) {
	if host == "" {
		var err error
		if host, err = os.Hostname(); err != nil {
			return "", fmt.Errorf("gossip.name: cannot determine the host name: %w; set gossip.name", err)
		}
	}
	if !isName(host) || len(host) > 64 || strings.ContainsAny(host, nameSeparator+"/") {
		return "", fmt.Errorf("gossip.name %q: must have at most 64 printable characters, without %q and '/'", host, nameSeparator)
	}
	boot := strconv.FormatInt(now.UnixNano(), 36)
	return host + nameSeparator + boot, nil
}

// Name returns the name of this process in the cluster. No other process ever has the same.
func (n *Node) Name() string { return n.name }

// Listen opens the sockets if they are not open. Run does so too; a separate call finds out whether the port is taken before anything else
// changes. Callers that do not call Run afterwards must call Close.
func (n *Node) Listen(ctx context.Context) error {
	n.listening.Lock()
	defer n.listening.Unlock()
	if n.transport != nil {
		return nil
	}
	s, bound, err := n.o.listen(n.bind)
	if err != nil {
		return bindError(n.bind, err)
	}
	advertise, err := n.o.advertised(ctx, bound)
	if err != nil {
		s.close()
		return err
	}
	n.transport = newTransport(s, advertise, n.o.Allow, n.refusals, n.contacts)
	n.mu.Lock()
	n.catalog.ownAddr = advertise
	n.mu.Unlock()
	return nil
}

// listen returns the sockets and their address. With [Options].Observe it opens none, because another process has the port.
func (o Options) listen(bind netip.AddrPort) (s sockets, bound netip.AddrPort, err error) {
	if o.Observe {
		return sockets{dial: dialTCP}, bind, nil
	}
	if s, err = o.open(bind); err != nil {
		return s, bind, err
	}
	if local, err := netip.ParseAddrPort(s.streams.Addr().String()); err == nil {
		return s, netip.AddrPortFrom(bind.Addr(), local.Port()), nil
	}
	return s, bind, nil
}

// Close closes the sockets of a node that does not run.
func (n *Node) Close() {
	n.listening.Lock()
	defer n.listening.Unlock()
	if n.transport != nil {
		n.transport.Shutdown()
	}
}

// Addr returns the address that others use. It is not valid before Listen.
func (n *Node) Addr() netip.AddrPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.catalog.ownAddr
}

// Announce replaces what this node announces. Run publishes the change, and combines calls that follow each other quickly. The error names
// the first invalid announcement, and then nothing has changed.
func (n *Node) Announce(announcements []Announcement) error {
	if err := CheckAnnouncementCount(len(announcements)); err != nil {
		return fmt.Errorf("gossip.announce: %w", err)
	}
	for i, a := range announcements {
		if err := n.Accepts(a); err != nil {
			return fmt.Errorf("gossip.announce[%d]: %w", i, err)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.publisher.announce(announcements, time.Now())
	return nil
}

// Accepts returns an error if an announcement is invalid.
func (n *Node) Accepts(a Announcement) error { return n.o.CheckAnnouncement(a) }

// Reload reads the key file again. Removed keys are not accepted any more. After an error nothing has changed.
// docs/reference/discovery.md describes how to replace keys on many hosts.
func (n *Node) Reload() error {
	keys, err := loadKeys(n.o.KeyFile)
	if err != nil {
		return n.keysLoaded.Set(err)
	}
	n.listening.Lock() // Concurrent reloads must not mix their keys.
	defer n.listening.Unlock()
	return n.keysLoaded.Set(useKeys(n.ring, keys))
}

// AloneSubject is the subject of the problem that a node reaches no other member.
const AloneSubject = "gossip"

// MeansAlone reports whether a problem says that a node reaches no other member.
func MeansAlone(p problem.Problem) bool {
	return p.Kind == problem.MemberUnreachable && p.Subject == AloneSubject
}

// Problem returns why the node cannot join, cannot be reached, cannot use its key file, or cannot write its state file, or nil.
func (n *Node) Problem() error {
	var loopback error
	if advertised := n.Addr(); advertised.Addr().IsLoopback() && n.contacts.otherHosts.Load() {
		loopback = n.o.ownLoopbackProblem(advertised, n.Members())
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	var alone error
	// Any one member is enough to learn of all others.
	if n.catalog.aliveCount == 0 && !n.membership.joinsOnlyForgotten(n.joiner.addresses(), time.Now()) {
		alone = n.joiner.result.Err(problem.MemberUnreachable, AloneSubject,
			"no other gossip member can be reached, so endpoints and commands such as drain are not shared")
	}
	return errors.Join(
		alone,
		cmp.Or(loopback, n.membership.ownAddressProblem()),
		n.keysLoaded.Err(problem.FileUnusable, "gossip key_file", "gossip.key_file could not be reloaded, so the previous keys stay in use"),
		n.stateFile.written.Err(problem.StateNotSaved, "gossip state_file",
			"the gossip state file cannot be written, so endpoints will be unknown after a restart"),
	)
}
