package edge

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/problem"
)

// These are the two reloads that lead to an address which overlaps the present one. The admin server stays on loopback between them, because
// elsewhere it refuses the second reload unless it has a token.
const (
	viaOtherPort    = "first with another port and then with this one"
	viaLoopbackPort = "first with another port of 127.0.0.1 and then with this address; give each reload the previous address with --admin"
)

// ownAddressConflict explains a failure to listen on addr if mqedge itself is in the way, as when 127.0.0.1 is changed to 0.0.0.0. Reloads
// and upgrades open the new addresses before they close the previous ones. It returns nil if err has another cause, or is nil.
func (p *planner) ownAddressConflict(addr, via string, err error) error {
	if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, gossip.ErrPortInUse) {
		return nil
	}
	for _, own := range p.ownAddresses() {
		if configs.BindsOverlap(own, addr) {
			return fmt.Errorf("cannot listen on %s: address already in use, because mqedge itself listens on %s: %s, or reload twice, %s",
				addr, own, problem.RestartAdvice, via)
		}
	}
	return nil
}

// ownAddresses returns the addresses that a restart would release: those of the previous generation or process, except systemd's.
func (p *planner) ownAddresses() (own []string) {
	for _, s := range p.old.sockets {
		if !s.from.Held() {
			own = append(own, s.Addr().String())
		}
	}
	if a := p.old.admin; a != nil && !a.from.Held() {
		own = append(own, a.listener.Addr().String())
	}
	if p.old.gossip != nil && !p.old.awaitsGossip() {
		own = append(own, p.old.config.Gossip.Bind)
	}
	for _, s := range p.inheritedSockets.All() {
		if !s.Held() {
			own = append(own, s.Addr)
		}
	}
	return own
}
