//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/bench/peers"
)

// furtherBuilds returns all variants of the builds that --other-nginx and --other-haproxy name. A missing program of the distribution is
// only skipped, but a further build that cannot take part is an error, because the user has asked for it.
func (set settings) furtherBuilds(ctx context.Context) (all []peers.Peer, err error) {
	for _, program := range []struct {
		flag     string
		paths    []string
		variants func(context.Context, string) ([]peers.Peer, error)
	}{
		{"--other-nginx", set.otherNginx, peers.FurtherNginx},
		{"--other-haproxy", set.otherHAProxy, peers.FurtherHAProxy},
	} {
		for _, path := range program.paths {
			variants, err := program.variants(ctx, path)
			if err == nil {
				err = set.checkNames(variants, all)
			}
			if err != nil {
				return nil, fmt.Errorf("%s %s: %w", program.flag, path, err)
			}
			all = append(all, variants...)
		}
	}
	return all, nil
}

// checkNames returns an error if a variant of a build has the name of an earlier peer, or if --peers selects none of the variants.
func (set settings) checkNames(variants, earlier []peers.Peer) error {
	for _, v := range variants {
		if slices.ContainsFunc(earlier, func(p peers.Peer) bool { return p.Name == v.Name }) {
			return fmt.Errorf("two builds are called %s; rename one of the files", v.Name)
		}
	}
	if !slices.ContainsFunc(variants, func(p peers.Peer) bool { return wanted(set.peers, p.Name) }) {
		return fmt.Errorf("--peers names no variant of this build; add one, such as %[1]s-setup-w1 or %[1]s-4k-w1", variants[0].Family)
	}
	return nil
}
