package convert

import (
	"strings"
	"testing"
)

func TestPatternsKeepEverySpelling(t *testing.T) {
	for expression, want := range map[string]string{
		`^/[Aa]dmin`:      "/admin* /Admin*",
		`^/(A|a)dmin`:     "/admin* /Admin*",
		`^/Admin`:         "/Admin*",
		`(?i)^gw-1$`:      "gw-1 Gw-1 gW-1 GW-1",
		`^(?i:k)W$`:       "kW KW",
		`(?i)^[ks]$`:      "K S k s",
		`^(Ab|[Aa]c)$`:    "Ab ac Ac",
		`(?i)^/dashboard`: "",
		`(?i)^ä$`:         "",
	} {
		patterns, exact := Patterns(expression, false)
		if got := strings.Join(patterns, " "); got != want || exact != (want != "") {
			t.Errorf("%s: %q, exact %v, want %q", expression, got, exact, want)
		}
	}
}

func TestAHostNameNeedsOnlyOneSpelling(t *testing.T) {
	patterns, exact := Patterns(`(?i)^[Mm]QTT\.example\.com$`, true)
	if got := strings.Join(patterns, " "); got != "mqtt.example.com" || !exact {
		t.Errorf("%q, exact %v", got, exact)
	}
}
