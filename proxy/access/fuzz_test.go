package access

import (
	"net/netip"
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func FuzzHostIsWhatTheStandardLibraryReads(f *testing.F) {
	for _, authority := range []string{"app.example:443", "[2001:db8::1]:80", "a@b", "a:1:2", "::1"} {
		f.Add(authority)
	}
	testfuzz.Fuzz(f, func(t *testing.T, authority string) {
		host, err := hostOf(authority)
		if err != nil {
			return
		}
		if _, err := netip.ParseAddr(authority); err == nil {
			return // The standard library takes the end of an IPv6 address without brackets for a port.
		}
		if want := (&url.URL{Host: authority}).Hostname(); host != want {
			t.Errorf("the host of %q is %q, want %q", authority, host, want)
		}
	})
}

func FuzzAChangedPathStaysBelowItsRoot(f *testing.F) {
	for _, target := range []string{"/app/a%2Fb?c", "/app", "/%61pp//x", "/app/../x"} {
		f.Add(target)
	}
	rewrite := Rewrite{StripPrefixes: []string{"/app"}, AddPath: "/root/"}
	testfuzz.Fuzz(f, func(t *testing.T, target string) {
		o, err := rewrite.changePath(target)
		if err != nil || o.Target == "" {
			return
		}
		u, err := url.ParseRequestURI(o.Target)
		if err == nil && !strings.HasPrefix(path.Clean(u.Path)+"/", "/root/") {
			t.Errorf("%q became %q", target, o.Target)
		}
	})
}

func FuzzALocationIsNotTranslatedToAnotherHost(f *testing.F) {
	for _, location := range []string{"/root/a?b", "http://inner:80/root/", "https://public/root//other", `/root/\other`} {
		f.Add(location)
	}
	rewrite := Rewrite{AddPath: "/root/"}
	o := must.Value(rewrite.changePath("/"))(f)
	testfuzz.Fuzz(f, func(t *testing.T, location string) {
		translated := o.Location(location, "public", "inner:80")
		if translated == location {
			return
		}
		u, err := url.Parse(translated)
		if err != nil || u.Host != "" && !strings.EqualFold(u.Host, "public") {
			t.Errorf("%q became %q: %v", location, translated, err)
		}
	})
}
