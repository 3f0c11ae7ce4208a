package convert

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestSimpleExpressionsBecomePatterns(t *testing.T) {
	for expression, want := range map[string]string{
		`^a\.example\.com$`:             "a.example.com",
		`\.example\.com$`:               "*.example.com",
		`^.+\.example\.com$`:            "*.example.com",
		`^(?<tenant>.+)\.example\.com$`: "*.example.com",
		`^gw-.*`:                        "gw-*",
		`^gw-`:                          "gw-*",
		`gw`:                            "*gw*",
		`^(mqtt|emqx)\.example\.com$`:   "mqtt.example.com emqx.example.com",
		`^mqtts?\.a$`:                   "mqtt.a mqtts.a",
		`^mqtt[12]\.a$`:                 "mqtt1.a mqtt2.a",
		`^[^.]+\.example\.com$`:         "*.example.com and others",
		`^gw-\d+$`:                      "gw-* and others",
		`^gw-\d{4}$`:                    "gw-* and others",
		`^gw.+$`:                        "gw* and others",
		`^(ab)+$`:                       "",
		`\bmqtt\b`:                      "",
		`^(?!www)`:                      "",
		`a\*b`:                          "",
		`a$b`:                           "",
		`^[ab][ab][ab][ab][ab][ab][ab]`: "",
	} {
		patterns, exact := Patterns(expression, false)
		got := strings.Join(patterns, " ")
		if !exact && got != "" {
			got += " and others"
		}
		if got != want {
			t.Errorf("%s: %q, want %q", expression, got, want)
		}
	}
}

func TestTheNarrowestNameOrNetworkDecides(t *testing.T) {
	names := []Entry[string]{
		{"a.example.com", "a"}, {"*.example.com", "rest"}, {"example.com", "rest"}, {"*.b.example.com", "b"}, {"x.b.example.com", "b"},
		{"y.b.example.com", "a"}, {"other.net", "a"}, {"*.other.net", "a"}, {"other.net", "b"},
	}
	if got, want := shown(NameGroups(names)), "a: a.example.com y.b.example.com; b: x.b.example.com *.b.example.com; rest: *.example.com example.com; a: other.net *.other.net"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
	var networks []Entry[netip.Prefix]
	for _, text := range []string{"10.0.0.0/8 a", "10.1.0.0/16 b", "10.1.2.0/24 a", "192.0.2.0/24 b", "fd00::/8 a"} {
		p, to, _ := strings.Cut(text, " ")
		networks = append(networks, Entry[netip.Prefix]{netip.MustParsePrefix(p), to})
	}
	if got, want := shown(NetworkGroups(networks)), "a: 10.1.2.0/24; b: 10.1.0.0/16 192.0.2.0/24; a: 10.0.0.0/8 fd00::/8"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

func shown[K comparable](groups [][]Entry[K]) string {
	var all []string
	for _, group := range groups {
		text := group[0].To + ":"
		for _, e := range group {
			text += fmt.Sprint(" ", e.Key)
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

func TestRoutesThatClientsCannotBothTakeAreRefused(t *testing.T) {
	a, b := TextRoute("sni", []string{"a"}), TextRoute("username", []string{"b"})
	if both, ok := Both(a, b); !ok || !slices.Equal(both.SNI, a.SNI) || !slices.Equal(both.Username, b.Username) || both.Share != AllClients {
		t.Errorf("%+v %v", both, ok)
	}
	if _, ok := Both(a, TextRoute("sni", []string{"b"})); ok {
		t.Error("a client cannot ask for two names")
	}
	for _, c := range []struct{ a, b, want string }{
		{"*", "*.a b", "*.a b"}, {"*.a b", "*", "*.a b"}, {"x.a b c", "*.a b", "x.a b"}, {"*.a b", "c x.a", "x.a"}, {"a", "b", ""}, {"*.a", "*.b", ""}, {"*.a c", "*.x.a c", "c *.x.a"}, {"gw-*", "*.a", "gw-*.a"},
	} {
		both, ok := Both(TextRoute("sni", strings.Fields(c.a)), TextRoute("sni", strings.Fields(c.b)))
		if got := strings.Join(both.SNI, " "); ok != (c.want != "") || ok && got != c.want {
			t.Errorf("%s and %s: %s %v, want %s", c.a, c.b, got, ok, c.want)
		}
	}
	if !Unconditional(AnyClient()) || Unconditional(a) {
		t.Error("only a route without conditions is for all")
	}
}
