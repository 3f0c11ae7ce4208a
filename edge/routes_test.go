package edge

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

func TestRoutesAreDescribedByTheirConditions(t *testing.T) {
	for _, c := range []struct {
		route      configs.Route
		text, kind string
	}{
		{configs.Route{Share: 100_000}, "all", "all"},
		{configs.Route{Share: 5_000}, "share", "share"},
		{configs.Route{Share: 100_000, SNI: []string{"*.example.com"}, Source: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}, "source 10.0.0.0/8; sni *.example.com", "source,sni"},
		{configs.Route{Share: 100_000, ClientID: strings.Split("abcdef", ""), ClientIDFile: "/etc/more.txt"}, "client_id a, b, c, 3 more, more.txt", "client_id"},
		{configs.Route{Share: 100_000, Username: []string{strings.Repeat("ü", 60)}}, "username " + strings.Repeat("ü", 45) + "…", "username"},
	} {
		if text, kind := describeConditions(&c.route); text != c.text || kind != c.kind {
			t.Errorf("%q of kind %q, want %q of kind %q", text, kind, c.text, c.kind)
		}
	}
}
