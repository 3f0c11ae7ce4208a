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

// KindForgotten is the kind of the shared records that `mqedge forget` writes. Each says that a gossip member is gone for good.
// Such a member has either left gracefully, or is dead, which `mqedge members` shows as "silent".
//
// Each start of a process creates a new member, whose name is its host plus its start time. A record's key is the member's address and
// host, and its value is the name. It also covers earlier processes with the same key, because a member that was offline may know only
// one of those.
const KindForgotten = "forgotten"

// forgottenLifetime is how long such a record lasts. It exceeds memberMemory, because other members may have noticed the death much later.
const forgottenLifetime = 2 * memberMemory

// ErrUnknownMember means that no member, dead or alive, has the given name or address.
var ErrUnknownMember = errors.New("unknown gossip member")

// forgottenMembers reads and deletes the records of [KindForgotten]. It is safe for concurrent use.
type forgottenMembers struct {
	store *records.Store
	log   *slog.Logger
}

// Forget sets [Member].Forgotten throughout the cluster, and returns the members concerned. The selector is a host, a full name, or an
// address with or without its port. It may match several members, such as the edge and the agent of one host. Live ones are skipped, and
// Forget fails if that leaves no dead one.
func (n *Node) Forget(selector string, now time.Time) ([]Member, error) {
	gone, err := selectGone(n.Members(), selector)
	if err != nil {
		return nil, err
	}
	for i, m := range gone {
		if m.Forgotten { // The record may name a later process that this node has never seen. Rewriting it would stop covering that one.
			continue
		}
		r := records.Record{Kind: KindForgotten, Key: forgottenKey(m.Name, m.Addr), Value: []byte(m.Name), Until: now.Add(forgottenLifetime)}
		if _, err := n.o.Records.Write(r, now); err != nil {
			return nil, err
		}
		gone[i].Forgotten = true
		n.log.Info("gossip member forgotten manually", "name", m.Name, "address", m.Addr)
	}
	return gone, nil
}

// selectGone returns the members to forget: the latest matching process for each host and address. It includes members that left
// gracefully, because a member that was offline at the time considers them dead.
func selectGone(members []Member, selector string) (gone []Member, _ error) {
	var liveMatch *Member
	seenKeys := make(map[string]bool)
	for _, m := range slices.Backward(members) { // Names sort by host and start time, so each host's latest process comes first.
		key := forgottenKey(m.Name, m.Addr)
		switch {
		case !m.matches(selector):
			continue
		case m.Alive:
			liveMatch = &m
		case m.Unconfirmed && !m.Forgotten: // It was alive before this process started.
			return nil, fmt.Errorf("this process has just started, and gossip member %s may be alive: try again in %v", m.Host, confirmTimeout)
		case !seenKeys[key]:
			gone = append(gone, m)
		}
		seenKeys[key] = true
	}
	if liveMatch != nil { // Matches that have left may be earlier processes of the live member. Forgetting only those would feign success.
		gone = slices.DeleteFunc(gone, func(m Member) bool { return m.Left && !m.Stopped })
	}
	switch {
	case len(gone) > 0:
		return gone, nil
	case liveMatch != nil:
		return nil, fmt.Errorf("gossip member %s (%s) is alive: only a member that mqedge members lists as silent can be forgotten",
			liveMatch.Host, liveMatch.Addr)
	}
	return nil, fmt.Errorf("%w %.80q: see mqedge members, and give the command to an edge or agent that lists it", ErrUnknownMember, selector)
}

func (m Member) matches(selector string) bool {
	return slices.Contains([]string{m.Host, m.Name, m.Addr.String(), m.Addr.Addr().String()}, selector)
}

func forgottenKey(name string, addr netip.AddrPort) string {
	return addr.String() + " " + hostOf(name)
}

// covers reports whether a record declares a member forgotten.
func (f *forgottenMembers) covers(name string, addr netip.AddrPort, now time.Time) bool {
	const local = false
	r, found := f.store.Get(KindForgotten, forgottenKey(name, addr), local, now)
	return found && r.Applies(now) && !startOf(name).After(startOf(string(r.Value)))
}

// unforget deletes the record that covers a member. The member must certainly be alive: it has responded to a probe, or it is this process.
// A report that it has joined is not enough, because a process that was suspended spreads such reports about members that have died since.
func (f *forgottenMembers) unforget(name string, addr netip.AddrPort, now time.Time) {
	if !f.covers(name, addr, now) {
		return
	}
	// The store does not refuse the deletion of a record that it holds.
	_, _ = f.store.Write(records.Record{Kind: KindForgotten, Key: forgottenKey(name, addr), Deleted: true}, now)
	f.log.Info("forgotten gossip member is back", "name", name, "address", addr)
}

// joinsOnlyForgotten reports whether all other addresses in gossip.join belong to forgotten members, so that being alone is no failure.
func (ms *membership) joinsOnlyForgotten(joinAddrs []netip.AddrPort, now time.Time) bool {
	// There may be unknown members if this process knows none, and they cannot find it through gossip.join either.
	mayMissOthers := len(ms.catalog.members) == 0 && !slices.Contains(joinAddrs, ms.catalog.ownAddr)
	if len(joinAddrs) == 0 || mayMissOthers {
		return false
	}
	forgotten := ms.forgotten.store.List(KindForgotten, now)
	for _, addr := range joinAddrs {
		// gossip.join does not name members, so a record for any host and start time counts.
		isForAddr := func(r records.Record) bool { return r.Applies(now) && strings.HasPrefix(r.Key, addr.String()+" ") }
		if addr != ms.catalog.ownAddr && !slices.ContainsFunc(forgotten, isForAddr) {
			return false
		}
	}
	return true
}
