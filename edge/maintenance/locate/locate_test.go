package locate

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func ips(list string) (all []netip.Addr) {
	for text := range strings.FieldsSeq(list) {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

func TestAddressesAreOneSocketOnlyWithEvidence(t *testing.T) {
	m := Map{
		Names:     map[string][]netip.Addr{"localhost": ips("127.0.0.1 ::1"), "far": ips("10.0.0.2 fd00::2"), "all": ips("10.0.0.2 10.0.0.3")},
		Own:       ips("10.0.0.1"),
		Listening: map[uint16][]netip.Addr{1: ips("0.0.0.0"), 2: ips("127.0.0.1 127.0.0.2 10.0.0.1"), 3: ips(":: 127.0.0.2")},
	}
	for pair, want := range map[[2]string]bool{
		{"127.0.0.1:1", "10.0.0.1:1"}:  true,
		{"localhost:1", "10.0.0.1:1"}:  true,
		{"localhost:2", "127.0.0.1:2"}: true,
		{"[::1]:3", "10.0.0.1:3"}:      true,
		{"far:1", "10.0.0.2:1"}:        true,
		{"127.0.0.1:1", "10.0.0.2:1"}:  false,
		{"127.0.0.1:1", "127.0.0.1:3"}: false,
		{"127.0.0.1:2", "127.0.0.2:2"}: false,
		{"127.0.0.1:2", "10.0.0.1:2"}:  false,
		{"127.0.0.1:3", "127.0.0.2:3"}: false,
		{"127.0.0.1:4", "10.0.0.1:4"}:  false,
		{"all:1", "10.0.0.2:1"}:        false,
		{"unknown:1", "other:1"}:       false,
	} {
		if got := m.Socket(pair[0]) == m.Socket(pair[1]); got != want {
			t.Errorf("%q are one socket = %v, want %v", pair, got, want)
		}
	}
}

func TestAHostRemembersTheSocketOfAStoppedServer(t *testing.T) {
	testneed.Linux(t, "/proc/net/tcp")
	l := testport.Listen(t)
	address := netip.MustParseAddrPort(l.Addr().String())
	var h Host
	now := time.Now()
	isKnown := func() bool {
		now = now.Add(hostLifetime)
		return slices.Contains(h.Map(nil, now).Listening[address.Port()], address.Addr())
	}
	for attempt := 0; !isKnown(); attempt++ { // Linux can skip a line while other sockets come and go.
		if attempt == 10 {
			t.Fatalf("the socket at %s is not found", address)
		}
	}
	l.Close()
	if !isKnown() {
		t.Errorf("the socket at %s is forgotten after its close", address)
	}
}
