package e2e

import (
	"encoding/json"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// rootlessEngine answers as a rootless Docker Engine with one container on its host network.
func rootlessEngine(t testing.TB) (socket string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "mqedge-rootless-") // the path of a socket must be short
	must.Succeed(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket = filepath.Join(dir, "docker.sock")
	l, err := net.Listen("unix", socket)
	must.Succeed(t, err)
	type object = map[string]any
	labels := object{"mqedge.service": "emqx"}
	answers := map[string]any{
		"/_ping":           "OK",
		"/info":            object{"SecurityOptions": []string{"name=seccomp,profile=builtin", "name=rootless"}},
		"/containers/json": []object{{"Id": "1", "Names": []string{"/emqx1"}, "Labels": labels}},
		"/containers/1/json": object{
			"Id": "1", "Name": "/emqx1", "State": object{"Running": true}, "HostConfig": object{"NetworkMode": "host"},
			"Config": object{"Image": "emqx/emqx:5.8.9", "Labels": labels, "Env": []string{"EMQX_LISTENERS__TCP__DEFAULT__BIND=1"}},
		},
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
			return
		}
		json.NewEncoder(w).Encode(answers[r.URL.Path])
	})}
	served := make(chan struct{})
	go func() {
		defer close(served)
		server.Serve(l) // until Close
	}()
	t.Cleanup(func() {
		server.Close()
		<-served
	})
	return socket
}

func TestAnAgentReportsAContainerHiddenByARootlessEngine(t *testing.T) {
	t.Parallel()
	socket := rootlessEngine(t)
	c := newCluster(t)
	agent := c.prepare(c.dockerSection("{socket: " + socket + "}"))
	agent.launch()
	agent.awaitReady()
	eventually(t, func() string {
		out, _, _ := run(t, "status", "--admin", agent.admin)
		words := strings.Join(strings.Fields(out), " ")
		if !containsAll(words, []string{"emqx1 no", "the Docker Engine is rootless, so --network host is not this host's network: publish the port instead"}) {
			return out
		}
		return ""
	})
	out, code := doctorOf(t, `{gossip: {bind: "127.0.0.1:0", docker: {socket: `+socket+`}}, admin: {bind: ""}}`)
	if code != 1 || !containsAll(out, []string{"error    the Docker Engine is rootless, and --network host is not this host's network", "emqx1"}) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
