package haproxy

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// withMap returns a frontend whose backend is chosen by an expression, in which FILE stands for a map with the entries.
func withMap(t *testing.T, expression, entries string) string {
	t.Helper()
	return withBackends("use_backend %["+strings.Replace(expression, "FILE", fileWith(t, entries), 1)+"]", "", "")
}

// boundTo replaces the bind line of [withBackends].
func boundTo(bind, text string) string { return strings.Replace(text, "bind :1883", "bind "+bind, 1) }

func TestAMissingValueDoesNotTakeTheDefaultOfAMap(t *testing.T) {
	text := withMap(t, userName+",map(FILE,other)", "a main\n")
	wantImport(t, text, "upstream: main routes:", "{username: '*', upstream: other}")
	wantImport(t, strings.Replace(text, "default_backend main", "", 1), "{username: '*', upstream: other} - {refuse: true}")
	wantImport(t, withMap(t, userName+",map(FILE,main)", "a other\n"), "!'*'")
}

func TestAMapAfterLowerTakesEverySpelling(t *testing.T) {
	const lower = userName + ",lower,map(FILE)"
	wantImport(t, withMap(t, lower, "a1 other\nB1 other\n"), "{username: [a1, A1], upstream: other}", "B1 never matched", "!than before")
	wantImport(t, withMap(t, lower, "thermostat other\n"), "looser than before")
	wantImport(t, withMap(t, lower, "thermostat main\na1 other\n"), "!than before")
}

func TestTheFirstEntryOfAMapDecidesWithTheWholeRestOfItsLine(t *testing.T) {
	wantImport(t, withMap(t, userName+",map(FILE)", "a other # old\na other\nb\tother \r\nc\nc other\n"),
		"{username: b, upstream: other}", "part of the backend's name", "an earlier entry", "!than before")
}

func TestTwoSpellingsOfAHostWithDifferentBackendsAreLooser(t *testing.T) {
	wantImport(t, webWith("use_backend %[hdr(host),map("+fileWith(t, "A.example other\na.example main\n")+")]", ""), "looser than before")
}

func TestARuleAfterAMapRefusesNobody(t *testing.T) {
	rules := "use_backend %[src,map_ip(" + fileWith(t, "10.0.0.1 other\n") + ")]\n use_backend empty if { src 10.0.0.0/8 }"
	wantImport(t, webWith(rules, ""), "this rule never matched", "!deny")
}

func TestAMapOfTextsMatchesAddressesAsTheSocketShowsThem(t *testing.T) {
	text := withMap(t, "src,map(FILE)", "10.0.0.0/8 other\n10.0.0.1 other\n::ffff:10.0.0.2 other\n")
	for bind, want := range map[string]string{
		":1883":                "{source: 10.0.0.1/32, upstream: other}",
		":::1883":              "{source: 10.0.0.2/32, upstream: other}",
		":1883,:::1883":        "{source: 10.0.0.1/32, upstream: other}",
		":::1883 accept-proxy": "{source: 10.0.0.1/32, upstream: other}",
		":1883,:::1884":        "looser than before",
	} {
		wantImport(t, boundTo(bind, text), want, "never matched")
	}
}

func TestAMapOfNetworksPrefersTheFamilyOfTheSocket(t *testing.T) {
	text := withMap(t, "src,map_ip(FILE)", "::/0 other\n10.0.0.1 main\n")
	wantImport(t, text, "{source: 10.0.0.1/32, upstream: main}", "0.0.0.0/0", "!never matched")
	wantImport(t, boundTo(":::1883", text), "!source: 10.0.0.1/32", "0.0.0.0/0", "never matched")
}

func TestAFrontendThatIsLeftOutForAComputedBackendNamesItsRule(t *testing.T) {
	const backends = "backend tenant_a\n server a 10.0.0.1:8883\nbackend empty\nbackend socket\n server s /run/app.sock\n"
	lookup := "%[req.ssl_sni,map(" + fileWith(t, "a.example tenant_a\n") + ")]"
	for rules, isComputed := range map[string]bool{
		"use_backend tenant_" + lookup:                                            true,
		"use_backend " + lookup + " if { req.ssl_sni -m found }":                  true,
		"use_backend %[req.ssl_sni]":                                              true,
		"use_backend %[req.ssl_sni,map(missing.map)]":                             true,
		"use_backend %[req.ssl_sni]\n default_backend empty":                      true,
		"use_backend %[req.ssl_sni]\n default_backend socket":                     true,
		"use_backend %[hdr(host)]\n mode http\n redirect prefix /a if { path / }": true,
		"use_backend empty":                                                       false,
		"use_backend %[req.ssl_sni,map(" + fileWith(t, "a empty\n") + ")]":        false,
	} {
		result, _ := importText(t, "frontend f\n bind :8883\n "+rules+"\n"+backends, convert.Options{})
		said := strings.Join(result.Messages(false), "\n")
		namesRule := strings.Contains(said, "haproxy.cfg:3: use_backend: stricter than before: this backend name is computed")
		blamesOtherCause := strings.Contains(said, "no backend that has servers") || strings.Contains(said, "only redirects")
		if namesRule != isComputed || blamesOtherCause == isComputed {
			t.Errorf("for %q, want the computed name as the cause: %t, got\n%s", rules, isComputed, said)
		}
	}
}
