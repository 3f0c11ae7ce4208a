package admin

import (
	"io/fs"
	"net/http"
	"strings"
	"testing"
)

func TestTheFilesOfTheDashboardMayLoadEachOtherAlone(t *testing.T) {
	addr := serve(t, &process{}, loopback, "")
	names, err := fs.Glob(ui, "ui/*")
	if err != nil || len(names) < 5 {
		t.Fatalf("%q, %v", names, err)
	}
	for _, path := range append(names, "") {
		got := ask(t, http.MethodGet, addr, "/"+path)
		if got.status != http.StatusOK || got.header.Get("Content-Type") == "" || got.header.Get("Cache-Control") != "no-cache" {
			t.Errorf("/%s: %d %v", path, got.status, got.header)
		}
		for _, part := range []string{"default-src 'none'", "script-src 'self';", "frame-ancestors 'none'", "require-trusted-types-for 'script'"} {
			if policy := got.header.Get("Content-Security-Policy"); !strings.Contains(policy, part) {
				t.Errorf("/%s: no %s in %q", path, part, policy)
			}
		}
		for _, bad := range []string{"innerHTML", "insertAdjacentHTML", "document.write", "eval(", "style=", " onclick=\"", "https://", "//cdn"} {
			if strings.Contains(got.body, bad) {
				t.Errorf("/%s has %s", path, bad)
			}
		}
	}
	for _, path := range []string{"/ui/", "/ui/nothing.js", "/ui/..%2fserver.go"} {
		if got := ask(t, http.MethodGet, addr, path); got.status != http.StatusNotFound {
			t.Errorf("%s: %d", path, got.status)
		}
	}
	if got := ask(t, http.MethodGet, addr, "/api/v1/status"); got.header.Get("Cache-Control") != "no-store" {
		t.Errorf("answers may be kept: %v", got.header)
	}
	if got := ask(t, http.MethodPost, addr, "/"); got.status != http.StatusMethodNotAllowed {
		t.Errorf("POST: %d", got.status)
	}
}

func TestAccessIsWhatAChangingCallWouldMeet(t *testing.T) {
	for _, test := range []struct {
		bind, host, want string
	}{
		{loopback, "127.0.0.1", `{"changes":"open","allowed":true,"reason":""}`},
		{loopback, "evil.example", `{"error":"requests for the host name`},
		{anywhere, "127.0.0.1", `{"changes":"refused","allowed":false,"reason":"changes are refused because the admin address is not a loopback address`},
	} {
		if got := ask(t, http.MethodGet, serve(t, &process{}, test.bind, ""), "/api/v1/access", "Host: "+test.host); !strings.HasPrefix(got.body, test.want) {
			t.Errorf("%s %s: %s", test.bind, test.host, got.body)
		}
	}
}
