package edge

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/problem"
)

// Each of these texts completes the advice "reload twice, ..." in ownAddressConflict. The admin server must take its detour on loopback,
// because on any other address it would refuse the second reload without a token.
const (
	reloadAdvice = "first with another port and then with this one"
	adminAdvice  = "first with another port of 127.0.0.1 and then with this address; give each reload the previous address with --admin"
)

// ownAddressConflict explains a failure to listen on addr if mqedge itself is in the way, as when 127.0.0.1 is changed to 0.0.0.0. Reloads
// and upgrades open the new addresses before they close the previous ones. It returns nil if err has another cause, or is nil.
func (p *planner) ownAddressConflict(addr, detour string, err error) error {
	if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, gossip.ErrPortInUse) {
		return nil
	}
	for _, own := range p.ownAddresses() {
		if configs.BindsOverlap(own, addr) {
			return fmt.Errorf("cannot listen on %s: address already in use, because mqedge itself listens on %s: %s, or reload twice, %s",
				addr, own, problem.RestartAdvice, detour)
		}
	}
	return nil
}

// ownAddresses returns the addresses that a restart would release: those of the previous generation or process. Sockets that are Held
// by systemd stay open, and do not count.
func (p *planner) ownAddresses() (own []string) {
	for _, s := range p.old.sockets {
		if !s.inherited.Held() {
			own = append(own, s.Addr().String())
		}
	}
	if a := p.old.admin; a != nil && !a.inherited.Held() {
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
