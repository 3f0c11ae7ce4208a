package certs

import (
	"fmt"
	"log/slog"
	"slices"
	"time"
)

// loadChain loads a key pair. inUse has the chains of the previous load, and is empty when a store is opened.
//
// If peers would reject the pair for its dates, and accept the chain that it is to replace, loadChain returns that chain, marked with what
// it withholds. This is no error, because the store's other files, such as a CRL, must still take effect.
func (p KeyPair) loadChain(log *slog.Logger, inUse []presentedChain, isForEndpoints bool) (presentedChain, error) {
	cert, err := p.loadForHandshakes(log)
	if err != nil {
		return presentedChain{}, err
	}
	chain := newPresentedChain(p, cert, isForEndpoints)
	if previous, found := chain.predecessorIn(inUse); found && previous.isBetterThan(chain.expiries, time.Now()) {
		previous.withheld = chain.expiries
		return previous, nil
	}
	return chain, nil
}

// predecessorIn returns the chain that c replaces: one from the same file, or the [KeyPair].Interim of that file.
func (c presentedChain) predecessorIn(previous []presentedChain) (_ presentedChain, found bool) {
	for _, p := range previous {
		if file := p.leaf.CertFile; file != "" && (file == c.leaf.CertFile || file == c.interim) {
			return p, true
		}
	}
	return presentedChain{}, false
}

// isBetterThan reports whether c is valid at a time when the chain with the other expiries is not.
func (c presentedChain) isBetterThan(other Expiries, now time.Time) bool {
	return c.expiries.firstInvalid(now) == nil && other.firstInvalid(now) != nil
}

// firstInvalid returns a certificate that every peer needs, and that has expired or is not valid yet, or nil.
func (all Expiries) firstInvalid(now time.Time) *Expiry {
	for i, e := range all {
		if e.neededByAllPeers() && (now.After(e.NotAfter) || now.Before(e.NotBefore)) {
			return &all[i]
		}
	}
	return nil
}

// withheldError says why the content of a file is not in use, or returns nil if none of the chains withholds anything.
func withheldError(chains []presentedChain, now time.Time) error {
	for _, c := range chains {
		if invalid := c.withheld.firstInvalid(now); invalid != nil {
			_, message, _ := invalid.Check(now)
			if now.Before(invalid.NotBefore) {
				return fmt.Errorf("%s; mqedge will switch to it at that time: if that is too late, check the clock of this host", message)
			}
			return fmt.Errorf("%s: replace it before the next reload, restart or upgrade, which would put it into use", message)
		}
	}
	return nil
}

// withholdsNeedlessly reports whether a withheld chain has become valid, or the chain that stands in for it has expired.
func withholdsNeedlessly(chains []presentedChain, now time.Time) bool {
	return slices.ContainsFunc(chains, func(c presentedChain) bool { return c.withheld != nil && !c.isBetterThan(c.withheld, now) })
}

// logRenewals logs each certificate that differs from its predecessor, with a warning if it has lost names. name is the store's name.
func logRenewals(log *slog.Logger, name string, previous, current []presentedChain) {
	for _, c := range current {
		old, found := c.predecessorIn(previous)
		if !found || old.cert.Leaf.Equal(c.cert.Leaf) {
			continue
		}
		log := log.With("name", name, "file", c.leaf.CertFile, "subject", c.leaf.Subject, "expires", c.leaf.NotAfter)
		if lost := slices.DeleteFunc(slices.Clone(old.leaf.Names), c.hasName); len(lost) > 0 {
			log.Warn("certificate replaced by one that lacks some of its names; peers that expect these names will reject it", "lost_names", lost)
		} else {
			log.Info("certificate replaced")
		}
	}
}

// hasName reports whether the leaf is valid for a host name, a wildcard or an IP address.
func (c presentedChain) hasName(name string) bool {
	exactly, byWildcard := Covers(c.cert.Leaf, name)
	return exactly || byWildcard || slices.Contains(c.leaf.Names, name)
}
