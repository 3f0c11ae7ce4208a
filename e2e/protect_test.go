package e2e

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
)

func TestAReloadProtectsReadingButNotTheProbes(t *testing.T) {
	t.Parallel()
	rest := mqttTo("emqx", "endpoints: "+endpoints(startBroker(t).Addr()))
	e := newEdge(t, "admin: {bind: 127.0.0.1:0, token_file: token}\n"+rest)
	mustWrite(t, e.path("token"), []byte("secret\n"))
	mustWrite(t, e.path("read"), []byte("look\n"))
	e.launch()
	e.awaitReady()
	if _, errs, code := run(t, "status", "--admin", e.admin); code != 0 {
		t.Fatalf("reading is not open by default: %s", errs)
	}
	e.configure("admin: {bind: 127.0.0.1:0, token_file: token, protect_reads: true, read_token_file: read}\n" + rest)
	e.signal(syscall.SIGHUP) // hup would wait for a metric that the reload protects.
	eventually(t, func() string {
		if out, errs, code := run(t, "status", "--admin", e.admin); code == 0 || !strings.Contains(errs, "--token-file") {
			return "without the token: " + out + errs
		}
		return ""
	})
	if _, errs, code := run(t, "connections", "--admin", e.admin, "--token-file", e.path("token")); code != 0 {
		t.Errorf("with the token: %s", errs)
	}
	eventually(t, func() string {
		if _, errs, code := run(t, "stop", "--admin", e.admin, "--token-file", e.path("read")); code == 0 || !strings.Contains(errs, "can only read") {
			return "stop with the read token: " + errs
		}
		return ""
	})
	for path, want := range map[string]int{"/livez": 200, "/readyz": 200, "/metrics": 401, "/debug/pprof/": 401} {
		eventually(t, func() string { // The previous server responds too, for a second.
			r, err := http.Get("http://" + e.admin + path)
			if err != nil {
				return err.Error()
			}
			r.Body.Close()
			if r.StatusCode != want {
				return path + ": " + r.Status
			}
			return ""
		})
	}
}
