package access

import (
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/route"
)

func TestARefusedPathIsRefusedInEverySpelling(t *testing.T) {
	p, peer := policyOf("app", to{route.Rule{Path: paths("/api")}, ""}), peerAt(outsider, "")
	for _, target := range []string{
		"/api", "/api/", "/api?a=b", "/%61pi/x", "/api%2Fx", "/api#x", "//api", "/./api", "///api//x",
		"/x/../api", "/x/%2e%2E/api", "/x/.%2e/api", "/x/..%2Fapi", "/api/../x",
		"/./api//../x", "/x//../api", "/x%2Fy/../api", "/x%2Fy/%2e%2e/api",
		`/x\..\api`, `/api\x`, "/x%5C..%5Capi", "/api;a=b/x", "/x/..;/api", "/;/api", "//host/api",
	} {
		if got := outcome(t, p, peer, Request{Target: target}); got != "no route" {
			t.Errorf("%s: %s", target, got)
		}
	}
	for _, target := range []string{"/", "/apis", "/x/api", "/x?/../api", "/a%2Fb;c//d/.e", "/x/../y", "/%2561pi", "/100%", "*"} {
		if got := outcome(t, p, peer, Request{Target: target}); got != "app" {
			t.Errorf("%s: %s", target, got)
		}
	}
}

func TestAPathGoesWhereItsUsualReadingLeadsUnlessServersDiffer(t *testing.T) {
	p, peer := policyOf("site", to{route.Rule{Path: paths("/public")}, "inner"}), peerAt(outsider, "")
	for target, want := range map[string]string{
		"//public": "inner", "/x/../public": "inner", "/public/a%2Fb": "inner", "/site;a": "site",
		"/public/../secret": "bad request", "/public;a": "bad request", `/public\a`: "bad request",
		"/secret/x/../..%2Fpublic": "bad request", "/secret//../public": "bad request", "/public%00": "bad request",
		`//a//b\c;d%2Fe%2e#//b\c;d%2Fe%2e`: "bad request",
	} {
		if got := outcome(t, p, peer, Request{Target: target}); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
}

func TestASlashAtTheEndGetsAroundNoRefusal(t *testing.T) {
	p := policyOf("", to{route.Rule{Path: paths("/api/*/nodes", "/api/banned/")}, ""}, to{route.Rule{Path: paths("/api", "/static/", "*.css")}, "app"})
	for target, want := range map[string]string{
		"/api/v5/nodes/": "no route", "/api/v5/nodes/.": "no route", "/api/v5/nodes/;a": "no route", "/api/banned": "no route",
		"/api/v5/nodes/a": "app", "/static/": "app", "/a.css": "app",
	} {
		if got := outcome(t, p, peerAt(outsider, ""), Request{Target: target}); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
}

func TestAnEscapedSlashDoesNotLeadIntoAPermittedDirectory(t *testing.T) {
	p := policyOf("", to{route.Rule{Path: paths("/public/*")}, "app"})
	for target, want := range map[string]string{"/public%2Fa": "no route", "/public%2f": "no route", "/public/a%2Fb": "app"} {
		if got := outcome(t, p, peerAt(outsider, ""), Request{Target: target}); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
}

func TestAPathAboveTheRootIsABadRequest(t *testing.T) {
	for target, want := range map[string]string{
		"/../api": "bad request", "//..": "bad request", "/x//../../api": "bad request", "/%2e%2e/../api": "bad request", "/x/..%2F..": "bad request",
		"/x/..": "app", "/..x": "app", "/?/../..": "app",
	} {
		if got := outcome(t, policyOf("app"), peerAt(outsider, ""), Request{Target: target}); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
}

func TestTheUsualReadingOfAPath(t *testing.T) {
	for target, want := range map[string]string{
		"/%6dqtt?a=/..": "/mqtt", "//mqtt//": "/mqtt/", "/a/b/..": "/a/", "/..": "/", "/.a": "/.a", "/%zz?a": "/%zz", "/a%2": "/a%2", "/a%2F": "/a/",
	} {
		if got, _, err := interpretationsOf(target); err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", target, got, err, want)
		}
	}
}

func TestARefusedHostIsRefusedInEverySpelling(t *testing.T) {
	p, peer := policyOf("app", to{route.Rule{Host: patterns("inner.example", "2001:db8::1")}, ""}), peerAt(outsider, "")
	for want, hosts := range map[string][]string{
		"no route":    {"inner.example", "INNER.Example:443", "inner.example.", "inner.example.:80", "inner.example:", "[2001:DB8:0::1]:443", "2001:db8::1"},
		"bad request": {"inner%2eexample", "a@inner.example", "inner.example:1:2", "inner.example, a", "inner.example/", "inner.example:x", "[2001:db8::1", "[inner.example]"},
		"app":         {"", "outer.example", "my_host:8083", "[::1]", "192.0.2.1:80"},
	} {
		for _, host := range hosts {
			if got := outcome(t, p, peer, Request{Host: host}); got != want {
				t.Errorf("%q: %s, want %s", host, got, want)
			}
		}
	}
	if got := outcome(t, policyOf("app"), peer, Request{Host: "ws://edge:8083", Target: "/%00"}); got != "app" {
		t.Errorf("without rules for hosts and paths: %s", got)
	}
}

// FuzzRefusedPath compares with the two ways in which the standard library resolves a path.
func FuzzRefusedPath(f *testing.F) {
	for _, target := range []string{"/x/../api", "/x//../../api", "/x%2Fy/../api", "//x/api"} {
		f.Add(target)
	}
	p, peer := policyOf("app", to{route.Rule{Path: paths("/api")}, ""}), peerAt(outsider, "")
	testfuzz.Fuzz(f, func(t *testing.T, target string) {
		u, err := url.ParseRequestURI(target)
		if err != nil || !strings.HasPrefix(target, "/") || outcome(t, p, peer, Request{Target: target}) != "app" {
			return
		}
		read := []string{u.Path, path.Clean(u.Path)}
		if resolved, err := (&url.URL{Scheme: "http", Host: "app"}).Parse(target); err == nil && !strings.Contains(target, "//") {
			read = append(read, resolved.Path)
		}
		for _, p := range read {
			if p == "/api" || strings.HasPrefix(p, "/api/") {
				t.Errorf("%q passes, but can be read as %q", target, p)
			}
		}
	})
}
