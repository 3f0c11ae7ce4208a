package gossip

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// KindForgotten is the kind of the records which say that a member is gone for good. The key is its address and its host, and the value is
// its name. A record also covers earlier processes there, because a node that was away may know only one of those.
const KindForgotten = "forgotten"

// forgottenFor outlasts the memory of a node that has found the member dead much later than this one.
const forgottenFor = 2 * memberMemory

// ErrUnknownMember means that no member, dead or alive, has the given name or address.
var ErrUnknownMember = errors.New("unknown gossip member")

// forgottenMembers reads and ends the records of [KindForgotten]. It is safe for concurrent use.
type forgottenMembers struct {
	store *records.Store
	log   *slog.Logger
}

// Forget sets [Member].Forgotten on all nodes, and returns the members concerned. Which is a host, a full name, or an address with or without
// its port. It may mean several members, such as the edge and the agent of one host; the live ones among them are left alone.
func (n *Node) Forget(which string, now time.Time) ([]Member, error) {
	gone, err := selectGone(n.Members(), which)
	if err != nil {
		return nil, err
	}
	for i, m := range gone {
		if m.Forgotten { // Its record may name a later process, which this node has never seen.
			continue
		}
		r := records.Record{Kind: KindForgotten, Key: forgottenKey(m.Name, m.Addr), Value: []byte(m.Name), Until: now.Add(forgottenFor)}
		if _, err := n.o.Records.Write(r, now); err != nil {
			return nil, err
		}
		gone[i].Forgotten = true
		n.log.Info("gossip member forgotten manually", "name", m.Name, "address", m.Addr)
	}
	return gone, nil
}

// selectGone returns the members to forget: of each host and address, the latest process. Those that have left are included, because a node
// that was away at the time takes them for dead.
func selectGone(members []Member, which string) (gone []Member, _ error) {
	var alive *Member
	seen := make(map[string]bool)
	for _, m := range slices.Backward(members) { // The names of a host are in the order of their starts.
		key := forgottenKey(m.Name, m.Addr)
		switch {
		case !m.isCalled(which):
			continue
		case m.Alive:
			alive = &m
		case m.Unconfirmed && !m.Forgotten:
			return nil, fmt.Errorf("this process has just started, and gossip member %s may be alive: try again in %v", m.Host, confirmTimeout)
		case !seen[key]:
			gone = append(gone, m)
		}
		seen[key] = true
	}
	if alive != nil { // Otherwise a live member would be accepted once it has been restarted.
		gone = slices.DeleteFunc(gone, func(m Member) bool { return m.Left })
	}
	switch {
	case len(gone) > 0:
		return gone, nil
	case alive != nil:
		return nil, fmt.Errorf("gossip member %s (%s) is alive: only a member that mqedge members lists as silent can be forgotten", alive.Host, alive.Addr)
	}
	return nil, fmt.Errorf("%w %.80q: see mqedge members, and give the command to an edge or agent that lists it", ErrUnknownMember, which)
}

func (m Member) isCalled(text string) bool {
	return slices.Contains([]string{m.Host, m.Name, m.Addr.String(), m.Addr.Addr().String()}, text)
}

func forgottenKey(name string, addr netip.AddrPort) string {
	host, _, _ := cutName(name)
	return addr.String() + " " + host
}

// covers reports whether a record covers a member.
func (f *forgottenMembers) covers(name string, addr netip.AddrPort, now time.Time) bool {
	r, found := f.store.Get(KindForgotten, forgottenKey(name, addr), false, now)
	return found && r.Applies(now) && !startOf(name).After(startOf(string(r.Value)))
}

// watchAgain ends the record that covers a member which is certainly alive: it has responded to a probe, or it is this node. A report that
// it has joined is not enough, because a node that was suspended spreads such reports about members that have died since.
func (f *forgottenMembers) watchAgain(name string, addr netip.AddrPort, now time.Time) {
	if !f.covers(name, addr, now) {
		return
	}
	// The store does not refuse the deletion of a record that it holds.
	_, _ = f.store.Write(records.Record{Kind: KindForgotten, Key: forgottenKey(name, addr), Deleted: true}, now)
	f.log.Info("forgotten gossip member is back", "name", name, "address", addr)
}

// joinsOnlyForgotten reports whether all other addresses of gossip.join are those of forgotten members, so that it is no failure to be alone.
// That requires that the node remembers its members, or is itself one of those to join. Otherwise it may have lost its only way to the others.
func (ms *membership) joinsOnlyForgotten(joinAddrs []netip.AddrPort, now time.Time) bool {
	mayMissOthers := len(ms.catalog.members) == 0 && !slices.Contains(joinAddrs, ms.catalog.ownAddr)
	if len(joinAddrs) == 0 || mayMissOthers {
		return false
	}
	forgotten := ms.forgotten.store.List(KindForgotten, now)
	for _, addr := range joinAddrs {
		covers := func(r records.Record) bool { return r.Applies(now) && strings.HasPrefix(r.Key, addr.String()+" ") }
		if addr != ms.catalog.ownAddr && !slices.ContainsFunc(forgotten, covers) {
			return false
		}
	}
	return true
}
