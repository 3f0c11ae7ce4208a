package challenge

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// owner names this package's exclusions in a pool. It must sort after hookgate's "node_hooks": if both exclude an endpoint, the pool shows
// the first owner's reason, and hookgate's reason names the EMQX node.
const owner = "password_challenge"

// Withheld returns the endpoints that get no new clients because they accept a wrong password: the reason, by upstream and address.
func (c *Challenger) Withheld() map[[2]string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[[2]string]string)
	for name, u := range c.upstreams {
		for addr, reason := range u.lastReasons {
			all[[2]string{name, addr}] = reason
		}
	}
	return all
}

// exclude tells an upstream's pool which endpoints are withheld, and logs the changes. c.mu is held.
func (c *Challenger) exclude(name string, u *upstream) {
	before, reasons := u.lastReasons, u.passwordCheck.currentReasons()
	if len(before) == 0 && len(reasons) == 0 {
		return
	}
	u.lastReasons = reasons
	lastResortPolicy := u.Holds // Whether a withheld endpoint gets clients when no other is left.
	u.Pool.Exclude(owner, balancer.Exclusion{Holds: lastResortPolicy, Reason: func(e balancer.Endpoint) string { return reasons[e.Addr] }})
	for addr, reason := range reasons {
		if before[addr] == "" {
			c.log.Warn("endpoint is withheld until it refuses a wrong password", "upstream", name, "endpoint", addr,
				"node", balancer.LogName(u.endpoints[addr].status.Node), "reason", reason)
		}
	}
	for addr := range before {
		if reasons[addr] == "" {
			c.log.Info("endpoint is no longer withheld for accepting a wrong password", "upstream", name, "endpoint", addr)
		}
	}
}

// currentReasons returns why each withheld endpoint is withheld, by address. The reason names a witness, an endpoint that provably checks
// passwords, so that the operator can repeat the test. updateWithheld withholds nothing without a witness.
func (pc *passwordCheck) currentReasons() map[string]string {
	if !pc.any(isWithheld) {
		return nil
	}
	addrs := slices.Sorted(maps.Keys(pc.endpoints))
	witness := addrs[slices.IndexFunc(addrs, func(addr string) bool { return pc.endpoints[addr].Witness })]
	reasons := make(map[string]string)
	for addr, e := range pc.endpoints {
		if e.Withheld {
			reasons[addr] = "it accepts a wrong password, which " + witness + " refuses"
		}
	}
	return reasons
}
