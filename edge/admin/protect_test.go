package admin_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/test/must"
)

// serveProtected returns the address of a server that needs the token s3cret or the read token look for reading.
func serveProtected(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := admintest.Busy()
	s.ProtectReads, s.ReadTokenFile = true, file+".read"
	must.Succeed(t, os.WriteFile(s.ReadTokenFile, []byte("look\n"), 0o600))
	return s.Serve(t, admintest.Loopback, file)
}

func TestProtectedReadsNeedTheToken(t *testing.T) {
	addr := serveProtected(t)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for path, want := range map[string]int{
		"/": 200, "/ui/app.js": 200, "/livez": 200, "/readyz": 200,
		"/metrics": 401, "/debug/pprof/": 401, "/api/v1/events": 401, "/api/v1/config": 401, "/api/v1/connections": 401,
	} {
		got, err := client.Get("http://" + addr + path)
		if err != nil {
			t.Fatal(err)
		}
		got.Body.Close()
		if got.StatusCode != want {
			t.Errorf("%s: got %d, want %d", path, got.StatusCode, want)
		}
	}
	c := admin.NewClient(addr)
	if _, err := c.Status(t.Context()); err == nil || !strings.Contains(err.Error(), "--token-file") {
		t.Errorf("without the token: %v", err)
	}
	c.Token = "s3cret"
	if _, err := c.Status(t.Context()); err != nil {
		t.Errorf("with the token: %v", err)
	}
}

func asksForTokenToRead(t *testing.T, b *browser) {
	p := b.open(t, "http://"+serveProtected(t)+"/")
	p.until(`document.querySelector("dialog").open && document.querySelector("main").hidden`)
	p.enter("#token-text", "wrong")
	p.says("This is not the token")
	p.enter("#token-text", "s3cret")
	p.says("10.0.0.11:1883")
	p.press("Forget token")
	p.until(`document.querySelector("dialog").open && document.querySelector("main").hidden`)
}

func takesReadToken(t *testing.T, b *browser) {
	const asks, buttons = `document.querySelector("dialog").open`, `document.querySelectorAll("td.action button").length`
	p := b.open(t, "http://"+serveProtected(t)+"/")
	p.until(asks)
	p.enter("#token-text", "look")
	p.says("10.0.0.11:1883")
	p.says("read-only: changes need the token in admin.token_file")
	p.until(buttons + ` === 0`)
	p.press("Forget token")
	p.until(asks)
	p.enter("#token-text", "s3cret")
	p.until(buttons + ` > 0 && document.querySelector("#access").textContent === ""`)
}
