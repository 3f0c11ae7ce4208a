package gossip

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
)

const (
	firstRetry     = time.Second
	maxJoins       = 8 // concurrent attempts
	maxDeadJoins   = 8 // dead members in one round
	resolveTimeout = 5 * time.Second

	// During startPeriod, a node that is alone pauses for at most maxStartRetry. Pods that start together find each other only when a DNS
	// cache has dropped its empty answer, and until then a command applies only to the pod that received it.
	maxStartRetry = 4 * time.Second
	startPeriod   = 2 * time.Minute

	// After joining, a node exchanges states with random members, at pauses that double from firstSyncPause up to syncPauseLimit.
	// When many nodes start together, the first members that a node finds know little, and in a large cluster memberlist's own
	// exchanges are minutes apart.
	firstSyncPause = 3 * time.Second
	syncPauseLimit = time.Minute
)

// joiner connects a node to the cluster, and keeps trying to join those who should be members but are not. memberlist never retries dead
// members, so the two sides of a partitioned network would not find each other again. A joiner is safe for concurrent use.
type joiner struct {
	o          Options
	aliveCount func() int64 // It returns the number of other live members.

	joined  chan struct{}  // It is closed after the first attempt.
	result  problem.Latest // The result of the latest attempt.
	stopped atomic.Bool    // The node has left, so it must not join again.

	mu    sync.Mutex
	addrs []netip.AddrPort
}

// pickTargets returns the addresses to join in one attempt: the configured ones that have no live member, and others that are worth a try.
type pickTargets func(configured []netip.AddrPort, syncRandom bool) (missing, others []netip.AddrPort)

// Joined is closed when this node has exchanged its state with another node for the first time, or has tried all configured members.
func (n *Node) Joined() <-chan struct{} { return n.joiner.joined }

// Joins reports whether an entry of gossip.join is known to resolve to addr.
func (n *Node) Joins(addr netip.AddrPort) bool { return slices.Contains(n.joiner.addresses(), addr) }

// joinTargets is the node's [pickTargets]. The others are some dead members, and with syncRandom also a random live one.
func (n *Node) joinTargets(configured []netip.AddrPort, syncRandom bool) (missing, others []netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	others = n.catalog.deadMembers()
	if syncRandom {
		others = append(others, n.catalog.randomMember()...)
	}
	return slices.DeleteFunc(configured, n.catalog.isMember), others
}

// rejoin calls joinMissing until ctx ends. The pauses are shorter while the node is alone or has only just joined.
func (j *joiner) rejoin(ctx context.Context, list *memberlist.Memberlist, pick pickTargets) {
	retry := min(firstRetry, j.o.rejoin)
	syncPause := firstSyncPause
	var loggedError string
	firstAttemptDone, began := false, time.Now()
	for {
		foundOthers := syncPause > firstSyncPause // The pause doubles only while there are other members.
		justJoined := foundOthers && syncPause < syncPauseLimit
		tried, err := j.joinMissing(ctx, list, pick, justJoined)
		j.result.Set(err)
		if !firstAttemptDone {
			firstAttemptDone = true
			close(j.joined)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && err.Error() != loggedError:
			loggedError = err.Error()
			j.o.Log.Warn("configured gossip member unreachable", "error", err)
		case err == nil && tried && loggedError != "":
			loggedError = ""
			j.o.Log.Info("all configured gossip members are reachable")
		}
		wait := j.o.rejoin
		if j.aliveCount() == 0 {
			wait = retry
			retry = min(2*retry, j.o.rejoin)
			if time.Since(began) < startPeriod {
				retry = min(retry, maxStartRetry)
			}
		} else {
			retry = min(firstRetry, j.o.rejoin)
			if syncPause < syncPauseLimit {
				wait = min(wait, syncPause)
				syncPause *= 2
			}
		}
		if !beat.Sleep(ctx, wait*3/4+rand.N(wait/2+1)) { // Jitter keeps nodes from synchronising.
			return
		}
	}
}

// joinMissing makes one attempt to join each target. The error is that of a configured address, because dead members are not expected to
// respond.
func (j *joiner) joinMissing(ctx context.Context, list *memberlist.Memberlist, pick pickTargets, syncRandom bool) (tried bool, err error) {
	if j.stopped.Load() {
		return false, nil
	}
	configured, err := j.resolveJoin(ctx)
	j.noteAddresses(configured, err)
	missing, others := pick(configured, syncRandom)
	var (
		mu    sync.Mutex
		wg    sync.WaitGroup
		limit = make(chan struct{}, maxJoins)
	)
	for i, target := range slices.Concat(missing, others) {
		limit <- struct{}{}
		wg.Go(func() {
			defer func() { <-limit }()
			if ctx.Err() != nil {
				return
			}
			_, failure := list.Join([]string{target.String()})
			mu.Lock()
			defer mu.Unlock()
			tried = true
			if failure != nil && i < len(missing) && err == nil {
				err = joinError(target, failure)
			}
		})
	}
	wg.Wait()
	return tried, err
}

// resolveJoin resolves Options.Join. It skips names that do not resolve, and returns the last such error.
func (j *joiner) resolveJoin(ctx context.Context) (targets []netip.AddrPort, err error) {
	for _, join := range j.o.Join {
		host, text, _ := net.SplitHostPort(join)
		port, _ := strconv.ParseUint(text, 10, 16)
		resolving, cancel := context.WithTimeout(ctx, resolveTimeout)
		ips, failure := j.o.resolve(resolving, host)
		cancel()
		if failure != nil {
			err = fmt.Errorf("gossip.join %s: %w", join, failure)
			continue
		}
		for _, ip := range ips {
			targets = append(targets, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
		}
	}
	return targets, err
}

// noteAddresses keeps the result of resolveJoin.
func (j *joiner) noteAddresses(addrs []netip.AddrPort, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.addrs = nil
	if err == nil {
		j.addrs = slices.Clone(addrs)
	}
}

// addresses returns where Options.Join leads, or nil unless all names were resolved. The caller must not change the slice.
func (j *joiner) addresses() []netip.AddrPort {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.addrs
}

func (c *catalog) isMember(addr netip.AddrPort) bool {
	return addr == c.ownAddr || c.alive(c.ownerOf[addr])
}

// deadMembers returns some of the members that died without leaving.
func (c *catalog) deadMembers() []netip.AddrPort {
	var dead []netip.AddrPort
	for _, m := range c.members { // in random order
		if len(dead) == maxDeadJoins {
			break
		}
		if m.Alive || m.Left || c.isAddressTaken(m) {
			continue
		}
		dead = append(dead, m.Addr)
	}
	return dead
}

// randomMember returns the address of a live member, if there is one.
func (c *catalog) randomMember() []netip.AddrPort {
	for _, m := range c.members { // in random order
		if m.Alive {
			return []netip.AddrPort{m.Addr}
		}
	}
	return nil
}

// joinError adds the likely cause to an error.
func joinError(target netip.AddrPort, err error) error {
	text := err.Error()
	remedy := "is that member running, and is the port open between the hosts for both TCP and UDP?"
	switch {
	case strings.Contains(text, "decrypt"), strings.Contains(text, "ncrypt"):
		remedy = "is gossip.key_file the same on both hosts?"
	case strings.Contains(text, "EOF"), strings.Contains(text, "reset"):
		remedy = "the member closed the connection: are gossip.label, gossip.key_file and gossip.allow the same on both hosts?"
	case strings.Contains(text, "protocol version"):
		remedy = "the other process is not mqedge, or runs an incompatible version"
	}
	if _, cause, found := strings.CutLast(text, target.String()+": "); found {
		text = cause
	}
	return fmt.Errorf("gossip.join %s: %s; %s", target, strings.TrimSpace(text), remedy)
}
