package haproxy

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

// listenWith is a file with rules for one listener.
func listenWith(rules string) string {
	return "defaults\n mode tcp\nlisten mqtt\n bind :1883\n" + rules + "\n server a 10.0.0.1:1883\n"
}

func serves(l *configs.Listener, addr netip.Addr) bool {
	in := func(list []netip.Prefix) bool {
		return slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Contains(addr) })
	}
	return !in(l.Deny) && (len(l.Allow) == 0 || in(l.Allow))
}

// randomRules makes lists of rules, with a function that says whether HAProxy serves an address, given which of the tests
// that mqedge does not know hold.
type randomRules struct {
	*rand.Rand
	text strings.Builder
	acls []func(netip.Addr, int) bool
}

const unknownTests = 2

func (r *randomRules) test() (string, func(netip.Addr, int) bool) {
	if r.IntN(6) == 0 {
		n := r.IntN(unknownTests)
		return fmt.Sprintf("src_get_gpc0 gt %d", n), func(_ netip.Addr, hold int) bool { return hold>>n&1 == 1 }
	}
	var prefixes []netip.Prefix
	text := "src"
	for range 1 + r.IntN(2) {
		p := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(r.IntN(8))}), 28+r.IntN(5)).Masked()
		if r.IntN(8) == 0 {
			p = netip.MustParsePrefix("2001:db8::/32")
		}
		prefixes, text = append(prefixes, p), text+" "+p.String()
	}
	return text, func(a netip.Addr, _ int) bool {
		return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
	}
}

func (r *randomRules) literal() (string, func(netip.Addr, int) bool) {
	n := r.IntN(2 * len(r.acls))
	var text string
	var holds func(netip.Addr, int) bool
	if n < len(r.acls) {
		text, holds = fmt.Sprint("acl", n), r.acls[n]
	} else {
		text, holds = r.test()
		text = "{ " + text + " }"
	}
	if r.IntN(3) == 0 {
		return []string{"!", "! "}[r.IntN(2)] + text, func(a netip.Addr, hold int) bool { return !holds(a, hold) }
	}
	return text, holds
}

func (r *randomRules) condition() (string, func(netip.Addr, int) bool) {
	text, any := "", func(netip.Addr, int) bool { return false }
	for term := range 1 + r.IntN(2) {
		if term > 0 {
			text += []string{" or", " ||"}[r.IntN(2)]
		}
		all := func(netip.Addr, int) bool { return true }
		for range 1 + r.IntN(2) {
			next, holds := r.literal()
			before := all
			text, all = text+" "+next, func(a netip.Addr, hold int) bool { return before(a, hold) && holds(a, hold) }
		}
		before := any
		any = func(a netip.Addr, hold int) bool { return before(a, hold) || all(a, hold) }
	}
	if r.IntN(3) == 0 {
		return "unless" + text, func(a netip.Addr, hold int) bool { return !any(a, hold) }
	}
	return "if" + text, any
}

func (r *randomRules) lists() func(netip.Addr, int) bool {
	for n := range 3 {
		var definitions []func(netip.Addr, int) bool
		for range 1 + r.IntN(2) {
			text, holds := r.test()
			fmt.Fprintf(&r.text, " acl acl%d %s\n", n, text)
			definitions = append(definitions, holds)
		}
		r.acls = append(r.acls, func(a netip.Addr, hold int) bool {
			return slices.ContainsFunc(definitions, func(holds func(netip.Addr, int) bool) bool { return holds(a, hold) })
		})
	}
	type rule struct {
		accept bool
		holds  func(netip.Addr, int) bool
	}
	lists := map[string][]rule{}
	for range 1 + r.IntN(5) {
		kind := []string{"connection", "session", "content"}[r.IntN(3)]
		next := rule{accept: r.IntN(2) == 0}
		var text string
		if text, next.holds = r.condition(); r.IntN(8) == 0 {
			text, next.holds = "", func(netip.Addr, int) bool { return true }
		}
		fmt.Fprintf(&r.text, " tcp-request %s %s %s\n", kind, map[bool]string{true: "accept", false: "reject"}[next.accept], text)
		lists[kind] = append(lists[kind], next)
	}
	return func(a netip.Addr, hold int) bool {
		for _, list := range lists {
			if i := slices.IndexFunc(list, func(r rule) bool { return r.holds(a, hold) }); i >= 0 && !list[i].accept {
				return false
			}
		}
		return true
	}
}

// TestWhoMayConnectIsAsInHAProxy compares random rules with what HAProxy does by them. Where that depends on something that
// mqedge does not check, the listener is left out, or refuses more with a note about that.
func TestWhoMayConnectIsAsInHAProxy(t *testing.T) {
	for seed := range uint64(300) {
		r := randomRules{Rand: rand.New(rand.NewPCG(seed, 1))}
		served := r.lists()
		result, err := importText(t, listenWith(r.text.String()), convert.Options{})
		stricter := slices.ContainsFunc(result.Notes, func(n convert.Note) bool { return n.Severity == convert.Stricter })
		must.Succeed(t, err)
		if result.LeftOut != nil {
			continue
		}
		l := result.Config.Listeners["mqtt"]
		addresses := []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db9::1")}
		for last := range byte(18) {
			addresses = append(addresses, netip.AddrFrom4([4]byte{10, 0, 0, last}))
		}
		for _, a := range addresses {
			for hold := range 1 << unknownTests {
				if got, want := serves(l, a), served(a, hold); got != want && (got || !stricter) {
					t.Fatalf("%v: %v, with HAProxy it is %v; allow %v, deny %v, and not a line about it\n%s", a, got, want, l.Allow, l.Deny, r.text.String())
				}
			}
		}
	}
}

func TestRulesGoByWhatTheListenerIs(t *testing.T) {
	list := filepath.Join(t.TempDir(), "blocked.lst")
	must.Succeed(t, os.WriteFile(list, []byte("# a list\n198.51.100.0/24\n\n  192.0.2.7\n"), 0o600))
	for rules, want := range map[string]string{
		"tcp-request content reject if { src 198.51.100.0/24 } or !{ req.payload(0,0),mqtt_is_valid }":    "[] [198.51.100.0/24] 0",
		"tcp-request content reject unless { req.payload(0,1) -m bin 10 } !{ src 198.51.100.0/24 }":       "[] [198.51.100.0/24] 0",
		"tcp-request content accept if { src 10.0.0.0/8 } { dst_port 1883 }\n tcp-request content reject": "[10.0.0.0/8] [] 0",
		"tcp-request connection reject if { src 10.0.0.0/8 } { dst_port 8883 }":                           "[] [] 0",
		"tcp-request connection reject if { src 10.0.0.0/8 } { ssl_fc }":                                  "[] [] 0",
		"tcp-request connection silent-drop if { src 10.0.0.0/255.0.0.0 }":                                "[] [10.0.0.0/8] 0",
		"tcp-request connection reject unless { src ::/0 }":                                               "[] [] 0",
		"tcp-request connection reject if LOCALHOST":                                                      "[] [127.0.0.0/8 ::1/128] 0",
		"tcp-request connection reject if { nbsrv(mqtt) lt 1 } { src 10.0.0.0/8 } { always_false }":       "[] [] 0",
		"tcp-request content accept if { req.len gt 0 }\n tcp-request content reject":                     "[] [] 0",
		"tcp-request content reject if HTTP { src 10.0.0.0/8 }":                                           "[] [] 0",
		"tcp-request connection reject":                                                                   "[] [0.0.0.0/0 ::/0] 0",
		// A list that accepts somebody does not keep the next one from refusing.
		"tcp-request connection accept if { src 10.0.0.0/8 }\n tcp-request session reject if { src 10.1.0.0/16 }":                       "[] [10.1.0.0/16] 0",
		"tcp-request connection track-sc0 src\n tcp-request connection reject if { src 10.0.0.0/8 } || { sc0_conn_cur gt 5 }":           "[] [10.0.0.0/8] 5",
		"tcp-request connection track-sc0 src\n tcp-request connection accept if { src_conn_cur lt 5 }\n tcp-request connection reject": "[] [] 5",
	} {
		result, err := importText(t, listenWith(rules), convert.Options{})
		must.Succeed(t, err)
		l := result.Config.Listeners["mqtt"]
		if got := fmt.Sprint(l.Allow, l.Deny, l.MaxConnectionsPerIP); got != want {
			t.Errorf("%s: %s, want %s", rules, got, want)
		}
		for _, n := range result.Notes {
			t.Errorf("%s: %s", rules, n)
		}
	}
}

// TestWhomImportTreatsOtherwiseIsNamed has rules that mqedge cannot have exactly, with what is said about them.
func TestWhomImportTreatsOtherwiseIsNamed(t *testing.T) {
	const track = "tcp-request connection track-sc0 src\n "
	for rules, want := range map[string]string{
		track + "tcp-request connection reject if { src_conn_cur ge 10 } { src 10.0.0.0/8 }":                                                        "HAProxy limits each address in 10.0.0.0/8 to 10 connections and does not limit others",
		track + "tcp-request connection reject if { src_conn_cur ge 5 } { src 10.0.0.1 }\n tcp-request connection reject if { src_conn_cur ge 10 }": "HAProxy limits each address in 10.0.0.1 to 5 connections, but mqedge has one limit per listener, so max_connections_per_ip 10 applies to them too",
		"tcp-request content reject if { src 10.0.0.0/8 } { src_get_gpc0 gt 0 }":                                                                    "HAProxy refuses some clients from 10.0.0.0/8, depending on src_get_gpc0 gt 0, which mqedge cannot check, so it serves them",
		"tcp-request content reject unless { src 10.0.0.0/8 } or { src_get_gpc0 gt 0 }":                                                             "HAProxy accepts some clients from everywhere except 10.0.0.0/8, depending on src_get_gpc0 gt 0, which mqedge cannot check, so it refuses them",
		"tcp-request connection reject if { src -f nowhere.lst }":                                                                                   "cannot read the file: no such file or directory: run the import on a host that has this file",
	} {
		result, err := importText(t, listenWith(rules), convert.Options{})
		must.Succeed(t, err)
		if !slices.ContainsFunc(result.Notes, func(n convert.Note) bool { return strings.Contains(n.Text, want) }) {
			t.Errorf("%s: %v, want %s", rules, result.Notes, want)
		}
	}
}

func TestWhoIsSentToABackendWithoutServersIsRefused(t *testing.T) {
	const text = "defaults\n mode tcp\nfrontend a\n bind :1883\n acl blocked src 10.0.0.0/8\n use_backend nowhere if blocked\n default_backend b\n" +
		"backend nowhere\nbackend b\n server a 10.0.0.1:1883\n"
	result, err := importText(t, text, convert.Options{})
	must.Succeed(t, err)
	if l := result.Config.Listeners["mqtt"]; fmt.Sprint(l.Deny) != "[10.0.0.0/8]" {
		t.Errorf("deny %v", l.Deny)
	}
}

// TestRulesOfDefaultsComeFirst has an ACL of the same name in both sections: each has its own.
func TestRulesOfDefaultsComeFirst(t *testing.T) {
	const text = "defaults base\n mode tcp\n acl some src 10.0.0.1\n tcp-request connection accept if some\n" +
		"frontend a from base\n bind :1883\n acl some src 10.0.0.0/8\n tcp-request connection reject if some\n default_backend b\n" +
		"defaults other\n mode tcp\nbackend b from other\n server a 10.0.0.1:1883\n"
	result, err := importText(t, text, convert.Options{})
	must.Succeed(t, err)
	l := result.Config.Listeners["mqtt"]
	for address, want := range map[string]bool{"10.0.0.1": true, "10.0.0.2": false, "192.0.2.1": true} {
		if serves(l, netip.MustParseAddr(address)) != want {
			t.Errorf("%s is served: %v; allow %v, deny %v", address, !want, l.Allow, l.Deny)
		}
	}
}

func TestRulesByPortMakeAListenerOfEachPort(t *testing.T) {
	result, err := importText(t, listenWith("bind :1884,:1885\n tcp-request connection reject if !{ src 10.0.0.0/8 } { dst_port 1884 }"), convert.Options{})
	must.Succeed(t, err)
	got := map[string]string{}
	for _, l := range result.Config.Listeners {
		got[strings.Join(l.Bind, " ")] = fmt.Sprint(l.Allow)
	}
	if want := fmt.Sprint(map[string]string{"0.0.0.0:1883": "[]", "0.0.0.0:1884": "[10.0.0.0/8]", "0.0.0.0:1885": "[]"}); fmt.Sprint(got) != want || len(result.Notes) > 0 {
		t.Errorf("%v, want %v; %v", got, want, result.Notes)
	}
}

func TestAListenerThatWouldBeOpenToNearlyEverybodyIsLeftOut(t *testing.T) {
	for rules, want := range map[string]string{
		"tcp-request connection reject if !{ src -f nowhere.lst }":                       "HAProxy accepts only some clients, depending on src -f nowhere.lst",
		"tcp-request connection reject if { src_get_gpc0 eq 0 }":                         "HAProxy accepts only some clients, depending on src_get_gpc0 eq 0",
		"bind :1884 accept-proxy\n tcp-request connection reject if !{ src 10.0.0.0/8 }": "HAProxy accepts connections only from 10.0.0.0/8, whichever client the PROXY header names",
	} {
		result, err := importText(t, listenWith(rules), convert.Options{})
		if result == nil || !slices.ContainsFunc(result.Notes, func(n convert.Note) bool { return strings.Contains(n.Text, want) }) {
			t.Errorf("%s: %v, %v, want %s", rules, result, err, want)
			continue
		}
		for _, l := range result.Config.Listeners {
			if serves(l, netip.MustParseAddr("192.0.2.1")) {
				t.Errorf("%s: %v is open", rules, l.Bind)
			}
		}
	}
}
