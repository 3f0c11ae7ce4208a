package forwarded

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// inside are the trusted proxies of these tests.
func inside(a netip.Addr) bool {
	return netip.MustParsePrefix("10.0.0.0/8").Contains(a) || netip.MustParsePrefix("fd00::/8").Contains(a)
}

func TestTheClientIsTheLastAddressThatIsNotTrusted(t *testing.T) {
	for fields, want := range map[string]string{
		"": "invalid AddrPort",
		// one field, from one proxy or several
		"X-Forwarded-For: 192.0.2.7":                              "192.0.2.7:0",
		"X-Forwarded-For: 1.2.3.4, 192.0.2.7":                     "192.0.2.7:0",
		"X-Forwarded-For: 1.2.3.4,192.0.2.7 ,10.0.0.1,\t10.0.0.2": "192.0.2.7:0",
		"X-Forwarded-For: 10.0.0.3, 10.0.0.1":                     "10.0.0.3:0",
		"X-Forwarded-For: , 192.0.2.7, ":                          "192.0.2.7:0",
		// several fields of one name are one list
		"x-forwarded-for: 1.2.3.4\r\nX-Other: 5.6.7.8\r\nX-FORWARDED-FOR: 192.0.2.7\r\nX-Forwarded-For: 10.0.0.1": "192.0.2.7:0",
		// ways to write an address
		"X-Forwarded-For: 192.0.2.7:4000":            "192.0.2.7:4000",
		"X-Forwarded-For: 2001:db8::7":               "[2001:db8::7]:0",
		"X-Forwarded-For: [2001:db8::7]":             "[2001:db8::7]:0",
		"X-Forwarded-For: [2001:db8::7]:4000":        "[2001:db8::7]:4000",
		`X-Forwarded-For: "[2001:db8::7]:4000"`:      "[2001:db8::7]:4000",
		"X-Forwarded-For: ::ffff:192.0.2.7":          "192.0.2.7:0",
		"X-Forwarded-For: fe80::7%eth0, fd00::1":     "[fe80::7]:0",
		"X-Forwarded-For: 192.0.2.7:70000, 10.0.0.1": "192.0.2.7:0",
		// a proxy that does not know: the nearest address that is known
		"X-Forwarded-For: unknown":                      "invalid AddrPort",
		"X-Forwarded-For: 192.0.2.7, unknown":           "invalid AddrPort",
		"X-Forwarded-For: 192.0.2.7, unknown, 10.0.0.1": "10.0.0.1:0",
		"X-Forwarded-For: no address, 192.0.2.7":        "192.0.2.7:0",
		// the standard, https://www.rfc-editor.org/rfc/rfc7239#section-4
		`Forwarded: for="_gazonk"`:                                                      "invalid AddrPort",
		`Forwarded: For="[2001:db8:cafe::17]:4711"`:                                     "[2001:db8:cafe::17]:4711",
		`Forwarded: for=192.0.2.60;proto=http;by=203.0.113.43`:                          "192.0.2.60:0",
		`Forwarded: for=192.0.2.43, for=198.51.100.17`:                                  "198.51.100.17:0",
		"Forwarded: for=192.0.2.43\r\nForwarded: for=198.51.100.17;by=10.0.0.1":         "198.51.100.17:0",
		`Forwarded: for="192.0.2.7:_hidden" ; by="a, \"b;c" , for=10.0.0.1`:             "192.0.2.7:0",
		`Forwarded: by=10.0.0.1;for=192.0.2.7:4000, , ;,for=fd00::1`:                    "192.0.2.7:4000",
		`Forwarded: for=192.0.2.7, for=unknown;by="", for=10.0.0.1`:                     "10.0.0.1:0",
		`Forwarded: for=192.0.2.7, proto=https`:                                         "invalid AddrPort",
		"Forwarded: for=192.0.2.7;proto=https\r\nX-Forwarded-For: 1.2.3.4, 192.0.2.7:9": "192.0.2.7:9",
	} {
		chain, err := fieldsOf(fields).Chain(inside)
		got := chain.Client()
		if err != nil || got.String() != want {
			t.Errorf("%q: %v, %v, want %s", fields, got, err, want)
		}
	}
}

func TestFieldsThatTheClientMayHaveWrittenAreRefused(t *testing.T) {
	for fields, says := range map[string]string{
		// one of them is from the proxy, and nobody knows which
		"X-Forwarded-For: 192.0.2.7\r\nForwarded: for=1.2.3.4":  "different clients",
		"Forwarded: for=_hidden\r\nX-Forwarded-For: 1.2.3.4":    "different clients",
		"X-Forwarded-For: unknown\r\nForwarded: for=1.2.3.4":    "different clients",
		`Forwarded: for=1.2.3.4;a=", for=192.0.2.7`:             "malformed", // an open quote before what the proxy appended
		`Forwarded: for=1.2.3.4;a=", for="[2001:db8::7]"`:       "malformed",
		`Forwarded: for=1.2.3.4;a="\, for="[2001:db8::7]:4000"`: "malformed",
		`Forwarded: for=1.2.3.4;a=", for=192.0.2.7;by="x"`:      "malformed",
		`Forwarded: for="1.2.3.4" x, for=192.0.2.7`:             "malformed",
		`Forwarded: for=1.2.3.4;for=192.0.2.7`:                  "malformed",
		`Forwarded: 192.0.2.7`:                                  "malformed",
		`Forwarded: for=`:                                       "malformed",
	} {
		got, err := fieldsOf(fields).Chain(inside)
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, %v", fields, got, err)
		}
	}
}

// FuzzForwarded checks that a client cannot hide the address that a proxy appends.
func FuzzForwarded(f *testing.F) {
	f.Add("for=1.2.3.4")
	f.Add(`for=1.2.3.4;a="`)
	f.Add(`for=1.2.3.4;a="\`)
	f.Add(`for="a" , ;by=b`)
	testfuzz.Fuzz(f, func(t *testing.T, forged string) {
		for _, appended := range []string{"for=192.0.2.7", `for="192.0.2.7:4000";proto=https;by="_x"`} {
			fields := Fields{Forwarded: []string{forged + ", " + appended}}
			if got, err := fields.Chain(inside); err == nil && got.Client().Addr() != netip.MustParseAddr("192.0.2.7") {
				t.Errorf("%q hides %q: %v", forged, appended, got)
			}
			fields = Fields{XForwardedFor: []string{forged + ", 192.0.2.7"}}
			if got, err := fields.Chain(inside); err != nil || got.Client().Addr() != netip.MustParseAddr("192.0.2.7") {
				t.Errorf("%q hides an address: %v, %v", forged, got, err)
			}
		}
	})
}

func fieldsOf(lines string) (f Fields) {
	for line := range strings.SplitSeq(lines, "\r\n") {
		name, value, _ := strings.Cut(line, ": ")
		f.Add(name, value)
	}
	return f
}

func TestAChainHasNothingThatTheClientWrote(t *testing.T) {
	chain, err := fieldsOf("X-Forwarded-For: 10.0.0.9, 1.2.3.4, 192.0.2.7, 10.0.0.1").Chain(inside)
	if got := fmt.Sprint(chain); err != nil || got != "[192.0.2.7:0 10.0.0.1:0]" {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestFieldsOfProxiesAreKnownInEverySpelling(t *testing.T) {
	for name, want := range map[string][2]bool{
		"Forwarded": {true, true}, "x-forwarded-for": {true, true}, "X_Forwarded_For": {true, true}, "X-Real_IP": {true, true},
		"X-FORWARDED-PORT": {true, false}, "X-Real-Ip": {true, false}, "X-Forwarded": {true, false},
		"X-Realm": {}, "X_Request_Id": {}, "Forward": {}, "": {},
	} {
		if got := [2]bool{!Passes(name, false), !Passes(name, true)}; got != want {
			t.Errorf("%q: dropped from a client and from a proxy: %v, want %v", name, got, want)
		}
	}
}
