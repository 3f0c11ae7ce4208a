package e2e

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// watched is a proxy for the socket of the Engine. It can be stopped, and refuses everything except reads. It shows only the
// containers of its test, so that the test neither depends on other containers nor sends health checks to them.
type watched struct {
	t        testing.TB
	path     string
	server   *http.Server
	served   chan struct{}
	mu       sync.Mutex
	requests []string // other than GET
}

func watchEngine(t testing.TB) *watched {
	t.Helper()
	dir, err := os.MkdirTemp("", "mqedge-engine-") // the path of a socket must be short
	must.Succeed(t, err)
	w := &watched{t: t, path: filepath.Join(dir, "docker.sock")}
	t.Cleanup(func() {
		w.stop()
		os.RemoveAll(dir)
	})
	return w
}

// ownEngine returns the socket of an Engine that has only the containers of this test.
func ownEngine(t testing.TB) string {
	t.Helper()
	w := watchEngine(t)
	w.start()
	return w.path
}

func (w *watched) start() {
	w.t.Helper()
	l, err := net.Listen("unix", w.path)
	must.Succeed(w.t, err)
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", engineSocket)
		},
		DisableKeepAlives: true,
	}
	to, _ := url.Parse("http://docker")
	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.Transport, proxy.FlushInterval = transport, -1
	proxy.ModifyResponse = w.hideOtherContainers
	proxy.ErrorHandler = func(rw http.ResponseWriter, _ *http.Request, _ error) { rw.WriteHeader(http.StatusBadGateway) }
	w.server = &http.Server{Handler: http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.mu.Lock()
		if r.Method != http.MethodGet || len(body) > 0 {
			w.requests = append(w.requests, r.Method+" "+r.URL.Path)
		}
		w.mu.Unlock()
		if r.Method != http.MethodGet {
			rw.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(rw, r)
	})}
	w.served = make(chan struct{})
	go func() {
		defer close(w.served)
		if err := w.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			w.t.Errorf("the proxy of the Engine: %v", err)
		}
	}()
}

// hideOtherContainers removes the containers of others from a list, and pretends that they are gone when they are inspected. Events pass
// unchanged, since they only tell mqedge which container to inspect.
func (w *watched) hideOtherContainers(r *http.Response) error {
	path := r.Request.URL.Path
	if r.StatusCode != http.StatusOK || !strings.Contains(path, "/containers/") {
		return nil
	}
	body, err := io.ReadAll(r.Body)
	r.Body.Close()
	if err != nil {
		return err
	}
	isForeign := func(object json.RawMessage) bool {
		var c struct { // A list has the labels at the top, and the details have them in Config.
			Labels map[string]string
			Config struct{ Labels map[string]string }
		}
		return json.Unmarshal(object, &c) != nil || cmp.Or(c.Labels[ownerLabel], c.Config.Labels[ownerLabel]) != owner(w.t)
	}
	if strings.HasSuffix(path, "/containers/json") {
		var list []json.RawMessage
		if err := json.Unmarshal(body, &list); err != nil {
			return err
		}
		if body, err = json.Marshal(slices.DeleteFunc(list, isForeign)); err != nil {
			return err
		}
	} else if isForeign(body) {
		r.StatusCode, body = http.StatusNotFound, []byte(`{"message":"No such container"}`)
	}
	r.Header.Del("Content-Length")
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return nil
}

func (w *watched) stop() {
	if w.server != nil {
		w.server.Close()
		<-w.served
		w.server = nil
	}
}

// wrote returns the requests that were not reads.
func (w *watched) wrote() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.requests
}
