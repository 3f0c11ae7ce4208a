package gossip

import (
	"log/slog"
	"net/netip"
	"time"
)

const (
	unreachableDelay    = time.Second      // how long members that die together are collected for one line
	unreachableInterval = 10 * time.Second // minimum time between two lines
	maxNamesLogged      = 10               // in one line
)

// unreachable logs members that died: a rack that loses power causes one or two lines, not fifty.
type unreachable struct {
	count int
	names []string
	addr  netip.AddrPort // The first member's address.
	due   time.Time
	quiet time.Time // the earliest time of the next line
}

func (u *unreachable) add(name string, addr netip.AddrPort, now time.Time) {
	if u.count == 0 {
		u.addr, u.due = addr, later(now.Add(unreachableDelay), u.quiet)
	}
	u.count++
	if len(u.names) < maxNamesLogged {
		u.names = append(u.names, name)
	}
}

// report logs the collected members if that is due, and returns the time of the next line, or zero.
func (u *unreachable) report(log *slog.Logger, now time.Time) time.Time {
	if u.count == 0 || now.Before(u.due) {
		return u.due
	}
	if u.count == 1 {
		log.Warn("gossip member unreachable; its endpoints stay in use while they respond", "name", u.names[0], "address", u.addr)
	} else {
		log.Warn("gossip members unreachable; their endpoints stay in use while they respond", "count", u.count, "names", u.names)
	}
	*u = unreachable{quiet: now.Add(unreachableInterval)}
	return time.Time{}
}
