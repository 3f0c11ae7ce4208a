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
	"time"
)

const (
	firstRetry   = time.Second
	maxJoins     = 8 // concurrent attempts
	maxDeadJoins = 8 // dead members in one round
	resolveLimit = 5 * time.Second

	// In its first startFor, a node that is alone pauses for at most startRetry. Pods that start together find each other only when a DNS cache
	// has dropped its empty answer, and until then a command applies to one of them.
	startRetry = 4 * time.Second
	startFor   = 2 * time.Minute

	// After it joined, a node exchanges states with a random member after settleFirst, and then at doubling intervals until settleFor.
	// When many nodes start together, the first members that a node finds know little, and in a large cluster memberlist's own
	// exchanges are minutes apart.
	settleFirst = 3 * time.Second
	settleFor   = time.Minute
)

// rejoin tries to join those who should be members but are not, until ctx ends. memberlist never retries dead members, so the two sides of a
// partitioned network would not find each other again.
func (n *Node) rejoin(ctx context.Context) {
	retry := min(firstRetry, n.o.rejoin)
	settle := settleFirst
	var trouble string
	joined, began := false, time.Now()
	for {
		tried, err := n.joinMissing(ctx, settle > settleFirst && settle < settleFor)
		n.joinTried.Set(err)
		if !joined {
			joined = true
			close(n.joined)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && err.Error() != trouble:
			trouble = err.Error()
			n.log.Warn("configured gossip member unreachable", "error", err)
		case err == nil && tried && trouble != "":
			trouble = ""
			n.log.Info("all configured gossip members are reachable")
		}
		wait := n.o.rejoin
		if n.membership.aliveCount.Load() == 0 {
			wait = retry
			retry = min(2*retry, n.o.rejoin)
			if time.Since(began) < startFor {
				retry = min(retry, startRetry)
			}
		} else {
			retry = min(firstRetry, n.o.rejoin)
			if settle < settleFor {
				wait = min(wait, settle)
				settle *= 2
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait*3/4 + rand.N(wait/2+1)): // nodes should not synchronise
		}
	}
}

// joinMissing joins all configured addresses and dead members that are not members now, and when settling also a random member. The error is
// that of a configured address: that dead members do not answer is expected.
func (n *Node) joinMissing(ctx context.Context, settling bool) (tried bool, err error) {
	n.mu.Lock()
	left := n.catalog.own.left
	n.mu.Unlock()
	if left {
		return false, nil
	}
	configured, err := n.resolveJoin(ctx)
	n.noteJoinAddrs(configured, err)
	configured = slices.DeleteFunc(configured, n.isMember)
	targets := append(configured, n.deadMembers()...)
	if settling {
		targets = append(targets, n.randomMember()...)
	}
	var (
		mu    sync.Mutex
		wg    sync.WaitGroup
		limit = make(chan struct{}, maxJoins)
	)
	for i, target := range targets {
		limit <- struct{}{}
		wg.Go(func() {
			defer func() { <-limit }()
			if ctx.Err() != nil {
				return
			}
			_, failure := n.list.Join([]string{target.String()})
			mu.Lock()
			defer mu.Unlock()
			tried = true
			if failure != nil && i < len(configured) && err == nil {
				err = joinError(target, failure)
			}
		})
	}
	wg.Wait()
	return tried, err
}

// resolveJoin returns the addresses of Join. The error is that of a name which is left out.
func (n *Node) resolveJoin(ctx context.Context) (targets []netip.AddrPort, err error) {
	for _, join := range n.o.Join {
		host, text, _ := net.SplitHostPort(join)
		port, _ := strconv.ParseUint(text, 10, 16)
		resolving, cancel := context.WithTimeout(ctx, resolveLimit)
		ips, failure := n.o.resolve(resolving, host)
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

func (n *Node) isMember(addr netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return addr == n.catalog.ownAddr || n.catalog.alive(n.catalog.at[addr])
}

// deadMembers returns some of the members that died without leaving.
func (n *Node) deadMembers() []netip.AddrPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	var dead []netip.AddrPort
	for _, m := range n.catalog.members { // in random order
		if len(dead) == maxDeadJoins {
			break
		}
		if m.Alive || m.Left || n.catalog.replaced(m) {
			continue
		}
		dead = append(dead, m.Addr)
	}
	return dead
}

// randomMember returns the address of a live member, if there is one.
func (n *Node) randomMember() []netip.AddrPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.catalog.members { // in random order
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
	if i := strings.LastIndex(text, target.String()+": "); i >= 0 {
		text = text[i+len(target.String())+2:]
	}
	return fmt.Errorf("gossip.join %s: %s; %s", target, strings.TrimSpace(text), remedy)
}
