package proxy

import (
	"net/netip"
	"testing"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/proxyheader"
)

// listFile is a condition that changes without a reload.
type listFile struct{ matches bool }

func (f *listFile) Match(netip.Addr) bool { return f.matches }

func TestAnAdmissionIsRememberedOnlyWhileItHolds(t *testing.T) {
	from := &peerInfo{peer: access.SavedPeer{Header: proxyheader.Header{Source: netip.MustParseAddrPort("192.0.2.1:1")}}.Restore()}
	header, deny, blocked := grpcrelay.NewHeader("/a.B/C"), new(listFile), false
	s := new(Settings)
	s.Deny = deny
	s.Blocked = func(string, string, netip.Addr) bool { return blocked }
	var cache callCache
	want := func(when string, s *Settings, h *grpcrelay.Header, remembered bool) {
		t.Helper()
		if _, found := cache.find(s, from, h); found != remembered {
			t.Errorf("%s: remembered is %t, want %t", when, found, remembered)
		}
	}

	cache.add(s, from, header, grpcrelay.Admission{})
	want("the same call", s, header, true)
	want("another method", s, grpcrelay.NewHeader("/a.B/D"), false)
	want("after a reload", new(Settings), header, false)
	deny.matches = true
	want("after a change of the deny file", s, header, false)
	deny.matches = false
	blocked = true
	want("during a block", s, header, false)

	withRoutes, behindBalancer := new(Settings), new(Settings)
	withRoutes.Routes = new(Routes)
	behindBalancer.TrustForwarded = prefixes("192.0.2.0/24")
	for when, s := range map[string]*Settings{"with routes": withRoutes, "behind a load balancer": behindBalancer} {
		cache.add(s, from, header, grpcrelay.Admission{})
		want(when, s, header, false)
	}
}
