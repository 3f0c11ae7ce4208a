package nginx

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// These are parts for wantImport.
const (
	isLooser    = "looser than before"
	isStricter  = "stricter than before"
	sameClients = "!than before"
)

// routedStream returns a file whose server passes its clients to $to, which is upstream a or b.
func routedStream(definitions, server string) string {
	return "stream { upstream a { server 10.0.0.1:1883; } upstream b { server 10.0.0.2:1883; } " + definitions +
		" server { " + server + " proxy_pass $to; } }"
}

func proxyingSite(directives string) string {
	return "server { " + directives + " location / { proxy_pass http://10.0.0.1; } }\n"
}

func TestLetterCaseIsKeptOrNoted(t *testing.T) {
	const ids, names = "map $mqtt_preread_clientid ", "map $ssl_preread_server_name "
	for definitions, want := range map[string][]string{
		ids + `$to { default a; ~^[Dd]ev- ""; }`:                          {"{client_id: [dev-*, Dev-*], refuse: true}", sameClients},
		ids + `$to { default a; ~(?i)^gateway- ""; }`:                     {isLooser},
		ids + `$to { default a; ~*^GATEWAY- b; }`:                         {"[gateway-*, GATEWAY-*]", isStricter},
		ids + `$to { default a; Meter b; }`:                               {isStricter},
		ids + `$to { default a; guest blocked; }`:                         {isLooser},
		ids + `$no { guest 1; } map $no $to { default a; 1 ""; }`:         {isLooser},
		names + `$to { default a; ~^MQTT\. b; }`:                          {isStricter, "never matches a name in lower case"},
		names + `$to { default a; ~*^MQTT\. b; }`:                         {sameClients},
		`geo $net { 10.0.0.0/8 lan; } map $net $to { default a; LAN b; }`: {"{source: 10.0.0.0/8, upstream: b}"},
	} {
		server := "listen 1883; mqtt_preread on;"
		if strings.HasPrefix(definitions, names) {
			server = "listen 8883; ssl_preread on;"
		}
		wantImport(t, routedStream(definitions, server), want...)
	}
}

func TestAMapComparesAddressesAsText(t *testing.T) {
	const entries = "map $remote_addr $to { default a; 10.0.0.0/8 b; 192.0.2.1 b; ::ffff:192.0.2.2 b; }"
	wantImport(t, routedStream(entries, "listen 1883;"), "{source: 192.0.2.1/32, upstream: b}", "never matches", sameClients)
	wantImport(t, routedStream(entries, "listen [::]:1883 ipv6only=off;"), "{source: 192.0.2.2/32, upstream: b}", sameClients)
	wantImport(t, proxyingSite("listen [::]:80 ipv6only=off; if ($remote_addr != 192.0.2.1) { return 403; }"), "!allow:", "never matches")
}

func TestTheLastGeoEntryForANetworkWins(t *testing.T) {
	wantImport(t, routedStream(`geo $to { default a; 10.0.0.0/8 b; 10.0.0.0/8 ""; }`, "listen 1883;"), "refuse: true", "never matches")
	wantImport(t, routedStream("geo $to { 0.0.0.0/0 b; default a; }", "listen 1883;"), "!routes:", "never matches")
	wantImport(t, "geo $no { 0.0.0.0/0 0; default 1; 10.0.0.0/8 0; }"+proxyingSite("if ($no) { return 403; }"), "allow: [10.0.0.0/8]")
}

func TestAVariableThatIsEmptyInNginxHasNoEffect(t *testing.T) {
	const limit = "limit_conn_zone $proxy_protocol_addr zone=z:1m; limit_conn z 1; "
	for definitions, want := range map[string]string{
		"map $ssl_preread_server_name $to { default a; x b; }":                                     "!routes:",
		"map $ssl_server_name $to { default a; ~.* b; }":                                           "!routes:",
		`map $mqtt_preread_clientid $to { default a; "" b; }`:                                      "!upstream: a",
		"geo $proxy_protocol_addr $to { default a; 10.0.0.0/8 b; }":                                "!routes:",
		limit + "geo $to { default a; }":                                                           "!max_connections_per_ip",
		"upstream c { hash $proxy_protocol_addr; server c:1; server d:1; } geo $to { default c; }": "balance: round_robin",
	} {
		wantImport(t, routedStream(definitions, "listen 1883;"), want, "is always empty", sameClients)
	}
	const header = "proxy_set_header X-Client $proxy_protocol_addr;"
	wantImport(t, proxyingSite(header), `X-Client: ""`, "is always empty", sameClients)
	wantImport(t, proxyingSite("listen 80; listen 81 proxy_protocol; "+header), "X-Client: $remote_addr", "!is always empty")
	wantImport(t, proxyingSite("proxy_set_header X-Forwarded-For $proxy_protocol_addr;"), "is always empty", sameClients)
}

func TestACaptureGroupDisablesAMapWithItsName(t *testing.T) {
	const entries = `map $ssl_preread_server_name $to { default a; ~^(?<to>.+)\.example$ a; }`
	wantImport(t, routedStream(entries, "listen 443; ssl_preread on;"), "!bind:", "never matches")
}

func TestAWidenedNameMustNotBypassALaterSite(t *testing.T) {
	sites := proxyingSite("") + proxyingSite(`server_name ~^a\d+$;`)
	wantImport(t, sites, isStricter, "!"+isLooser)
	wantImport(t, sites+proxyingSite("server_name ~^admin$; deny 10.0.0.1;"), isLooser)
}

func TestIPv4AndIPv6KeepTheirOwnSites(t *testing.T) {
	const (
		forwarded = "set_real_ip_from 10.0.0.1; real_ip_header X-Forwarded-For; real_ip_recursive on; "
		ownRoutes = "source: '::/0'"
	)
	both := proxyingSite("listen 80; listen [::]:80; server_name a;")
	for _, other := range []string{
		"listen 80; server_name b; allow 10.0.0.0/8; deny 0.0.0.0/0;",
		"listen [::]:80; server_name b;",
		"listen 80; listen [::]:80 default_server; return 444;",
	} {
		wantImport(t, both+proxyingSite(other), ownRoutes, sameClients)
		wantImport(t, forwarded+both+proxyingSite(other), isLooser)
	}
	open := proxyingSite("listen 80; server_name b;")
	for _, text := range []string{both + open, forwarded + both + open, forwarded + open + both} {
		wantImport(t, text, "also gets IPv6 clients", "!"+ownRoutes, sameClients)
	}
	const files = "server { listen 80; listen [::]:80; server_name c; root /srv; }"
	wantImport(t, forwarded+open+files+both, "also gets IPv6 clients", "!"+isLooser)
	wantImport(t, forwarded+open+proxyingSite("listen 80; listen [::]:80;"), isStricter)
	wantImport(t, proxyingSite("listen [::]:80 ipv6only=off;")+proxyingSite("listen [::]:80; server_name b;"), "!deny")
	wantImport(t, proxyingSite("listen 80 proxy_protocol; listen [::]:80;"), isLooser)
	wantImport(t, proxyingSite("listen 443 ssl; listen [::]:443; "+withTLS), "need TLS too")
}

func TestRealIPWithoutRecursionIsLooserOnlyIfRulesRefuseATrustedAddress(t *testing.T) {
	for rules, want := range map[string][]string{
		"":                           {sameClients},
		"deny 192.0.2.1;":            {isStricter, "!" + isLooser},
		"allow 192.0.2.1; deny all;": {isLooser},
		"allow 192.0.2.1; deny all; real_ip_recursive on;": {sameClients},
	} {
		wantImport(t, proxyingSite("set_real_ip_from 10.0.0.0/8; real_ip_header X-Forwarded-For; "+rules), want...)
	}
}

func TestIncludedListsAreReadAndNamed(t *testing.T) {
	const noted = "another program maintains"
	dir := t.TempDir()
	include := func(name string) string { return " include " + filepath.Join(dir, name) + "; " }
	for name, content := range map[string]string{
		"rules": "allow 192.0.2.1; deny all;", "empty": "# None yet.", "snippet": "proxy_timeout 1m;",
		"entries": "192.0.2.1 b;", "loop": include("loop"),
	} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	for name, want := range map[string]string{
		"rules": noted, "rul*": noted, "empty": noted, "allowed-*": noted, "snippet": "!" + noted, "*.conf": "!" + noted,
	} {
		wantImport(t, "server { "+mqttServer+include(name)+"}", want, sameClients)
	}
	for name, want := range map[string][]string{
		"entries": {"{source: 192.0.2.1/32, upstream: b}", noted, sameClients},
		"empty":   {noted, sameClients},
		"missing": {isLooser},
		"loop":    {isLooser},
	} {
		for _, head := range []string{"geo", "map $remote_addr"} {
			wantImport(t, routedStream(head+" $to { default a;"+include(name)+"}", "listen 1883;"), want...)
		}
	}
}

func TestAFragmentMayInheritPrereadFromTheMainFile(t *testing.T) {
	const (
		hashed = "upstream u { hash $mqtt_preread_clientid; server a:1883; server b:1883; } server { listen 1883; proxy_pass u; }"
		byID   = `map $mqtt_preread_clientid $to { default a:1883; 7 ""; } server { listen 1883; proxy_pass $to; }`
		byName = `map $ssl_preread_server_name $to { default a:443; x ""; } server { listen 443; proxy_pass $to; }`
	)
	wantImport(t, hashed, "balance: hash", "!is always empty")
	wantImport(t, "mqtt_preread off; "+hashed, "balance: round_robin", "is always empty")
	wantImport(t, byID, "refuse: true", "!is always empty")
	wantImport(t, byName, isLooser, "import that file", "!is always empty")
}

func TestAGeoListWithManyValuesCostsNoMoreThanOneWithFew(t *testing.T) {
	allocations := func(values int) float64 {
		var entries strings.Builder
		for i := range 200 {
			fmt.Fprintf(&entries, "10.%d.0.0/24 c%d;", i, i%values)
		}
		text := "geo $country {" + entries.String() + "}" + proxyingSite("if ($country = c1) { return 403; }")
		return testing.AllocsPerRun(1, func() { wantImport(t, text, "10.1.0.0/24") })
	}
	if few, many := allocations(2), allocations(200); many > 2*few {
		t.Errorf("got %.0f allocations with many values, and %.0f with few", many, few)
	}
}

func TestTheLastDefinitionOfAVariableWins(t *testing.T) {
	const earlier = "geo $to { default a; 192.0.2.1 b; } "
	wantImport(t, routedStream(earlier+"map $remote_addr $to { 192.0.2.2 b; }", "listen 1883;"), "192.0.2.2", "!192.0.2.1")
	wantImport(t, routedStream(earlier+"map $remote_addr $TO { 192.0.2.2 b; }", "listen 1883;"), "192.0.2.2", "!192.0.2.1")
	wantImport(t, earlier+"map $uri $to { /x b; }"+proxyingSite("if ($to = b) { return 403; }"), "left out, because of if")
}

func TestEverySpellingOfTheIPv6WildcardRefusesIPv4(t *testing.T) {
	wantImport(t, proxyingSite("listen [::0]:80;"), "deny: [0.0.0.0/0]")
}

func TestALocationCannotTurnOnRecursionForItsServer(t *testing.T) {
	wantImport(t, "server { set_real_ip_from 10.0.0.0/8; real_ip_header X-Forwarded-For; allow 192.0.2.1; deny all; "+
		"location / { real_ip_recursive on; proxy_pass http://10.0.0.1; } }", isLooser)
}

func TestADifferentDefaultCertificateForIPv6IsNoted(t *testing.T) {
	const (
		noted = "get the same certificate over IPv6"
		both  = "listen 443 ssl; listen [::]:443 ssl; server_name b; "
	)
	first := proxyingSite("listen 443 ssl; server_name a; " + withTLS)
	wantImport(t, first+proxyingSite(both+"ssl_certificate /b.pem; ssl_certificate_key /b.key;"), noted, sameClients)
	wantImport(t, first+proxyingSite(both+withTLS), "!"+noted, sameClients)
}

func TestALiteralStarInAClientIDIsNoWildcard(t *testing.T) {
	for definitions, severity := range map[string]string{
		`$to { default a; dev-* b; }`:                       isStricter,
		`$to { default a; dev-* ""; }`:                      isLooser,
		`$to { default a; dev-* blocked; }`:                 isLooser,
		`$no { dev-* 1; } map $no $to { default a; 1 ""; }`: isLooser,
	} {
		text := routedStream("map $mqtt_preread_clientid "+definitions, "listen 1883; mqtt_preread on;")
		wantImport(t, text, severity, "never matches as a wildcard", "!client_id:")
	}
}
