package convert

import (
	"fmt"
	"net/netip"
	"testing"
)

func prefixes(texts ...string) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func TestListsAreTheShortestForASet(t *testing.T) {
	from := func(texts ...string) Addresses { return From(prefixes(texts...)...) }
	for want, a := range map[string]Addresses{
		"[] []":                          Everyone(),
		"[] [0.0.0.0/0 ::/0]":            {},
		"[10.0.0.0/8] []":                from("10.0.0.0/9", "10.128.0.0/9", "10.1.0.0/16"),
		"[] [10.0.0.0/8]":                from("10.0.0.0/8").Not(),
		"[10.0.0.0/8] [10.1.2.3/32]":     from("10.0.0.0/8").Without(from("10.1.2.3/32")),
		"[10.1.2.3/32 2001:db8::/32] []": from("2001:db8::/32", "10.1.2.3/32"),
		"[] [10.1.2.3/32 2001:db8::/32]": from("2001:db8::/32", "10.1.2.3/32").Not(),
	} {
		allow, deny := a.Lists()
		if got := fmt.Sprint(allow, deny); got != want {
			t.Errorf("%v: %s, want %s", a, got, want)
		}
	}
}

func TestASetIsNamedInFewWords(t *testing.T) {
	ten := From(prefixes("10.0.0.0/8")...)
	for want, a := range map[string]Addresses{
		"everybody": Everyone(), "nobody": {}, "10.0.0.0/8": ten, "everybody except 10.0.0.0/8": ten.Not(),
		"10.0.0.0/8 except 10.0.0.1": ten.Without(From(prefixes("10.0.0.1/32")...)),
	} {
		if got := a.String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
