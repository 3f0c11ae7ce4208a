package hostaddr

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestLoopbackAndListedAddressesBelongToTheHost(t *testing.T) {
	own := []netip.Addr{netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("fe80::5")}
	for text, want := range map[string]bool{
		"10.0.0.5": true, "fe80::5": true, "127.8.9.10": true, "::1": true, "::ffff:127.0.0.1": true,
		"10.0.0.6": false, "0.0.0.0": false, "::": false, "::ffff:10.0.0.5": false, "fe80::5%eth0": false,
	} {
		if got := IsOwn(netip.MustParseAddr(text), own); got != want {
			t.Errorf("IsOwn(%s) = %v, want %v", text, got, want)
		}
	}
}

func TestEveryListHasTheAddressOfTheLoopbackInterface(t *testing.T) {
	var ofLoopback []netip.Addr
	for _, i := range must.Value(net.Interfaces())(t) {
		if i.Flags&net.FlagLoopback != 0 {
			ofLoopback = append(ofLoopback, OfInterface(i)...)
		}
	}
	for name, list := range map[string][]netip.Addr{"All": All(), "Up": must.Value(Up())(t), "OfInterface": ofLoopback} {
		if !slices.Contains(list, netip.MustParseAddr("127.0.0.1")) {
			t.Errorf("%s = %v, want a list with 127.0.0.1", name, list)
		}
	}
}
