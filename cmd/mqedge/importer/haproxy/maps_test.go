package haproxy

import (
	"strings"
	"testing"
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
