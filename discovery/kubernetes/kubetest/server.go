// Package kubetest is a fake Kubernetes API server for tests. It lists and watches the EndpointSlices of one Service.
package kubetest

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// The Service whose slices the server has. Its port has the name Port.
const (
	Namespace = "iot"
	Service   = "emqx"
	Port      = "mqtt"
)

// Pod is an endpoint of the Service. Each has a slice of its own, so that pods on loopback can differ in their ports.
type Pod struct {
	Name, UID, Address      string
	NotServing, Terminating bool
}

type object = map[string]any

// Server is an API server. It is safe for concurrent use.
type Server struct {
	t          testing.TB
	http       *httptest.Server
	accountDir string

	mu        sync.Mutex
	token     string
	slices    map[string]object
	events    []object      // The version of the slices is the number of events.
	changed   chan struct{} // Closed and replaced with every change of these fields.
	epoch     int           // Watches of an earlier epoch end with lastEvent.
	lastEvent object        // Nil means that they are aborted.
	refusals  map[string]int
	requests  map[string]int
	header    http.Header // It is sent with refusals.
}

// Start runs a server on loopback until the end of the test.
func Start(t testing.TB) *Server { return Serve(t, must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)) }

// Serve is like [Start] with another listener, whose address must be 127.0.0.1.
func Serve(t testing.TB, l net.Listener) *Server {
	t.Helper()
	s := &Server{
		t: t, accountDir: t.TempDir(), slices: make(map[string]object), changed: make(chan struct{}),
		refusals: make(map[string]int), requests: make(map[string]int),
	}
	s.http = &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(s.serve), ReadHeaderTimeout: time.Minute}, EnableHTTP2: true}
	s.http.StartTLS()
	t.Cleanup(func() {
		s.Refuse(http.StatusServiceUnavailable, "list", "watch")
		s.http.Close()
	})
	s.write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})))
	s.write("namespace", Namespace)
	s.RotateToken("first")
	return s
}

// Getenv returns a variable of a pod's environment, which leads to this server.
func (s *Server) Getenv(name string) string { return s.environment()[name] }

// Environ returns that environment in the form of [os.Environ].
func (s *Server) Environ() (all []string) {
	for name, value := range s.environment() {
		all = append(all, name+"="+value)
	}
	return all
}

// Put adds pods, or replaces those that have their names.
func (s *Server) Put(pods ...Pod) {
	for _, p := range pods {
		address := netip.MustParseAddrPort(p.Address)
		slice := object{
			"metadata": object{"name": p.Name},
			"ports":    []object{{"name": Port, "port": address.Port(), "protocol": "TCP"}},
			"endpoints": []object{{
				"addresses":  []string{address.Addr().String()},
				"conditions": object{"ready": true, "serving": !p.NotServing, "terminating": p.Terminating}, // As with publishNotReadyAddresses.
				"targetRef":  object{"kind": "Pod", "name": p.Name, "uid": p.UID},
			}},
		}
		s.change(func() {
			kind := "MODIFIED"
			if s.slices[p.Name] == nil {
				kind = "ADDED"
			}
			s.slices[p.Name], s.events = slice, append(s.events, object{"type": kind, "object": slice})
		})
	}
}

// Delete removes a pod.
func (s *Server) Delete(name string) {
	s.change(func() {
		s.events = append(s.events, object{"type": "DELETED", "object": s.slices[name]})
		delete(s.slices, name)
	})
}

// RotateToken writes a new token into the service account, and rejects the old one from now on.
func (s *Server) RotateToken(token string) {
	s.change(func() {
		s.token = token
		s.write("token", token)
	})
}

// Disconnect aborts all watches.
func (s *Server) Disconnect() { s.change(func() { s.epoch, s.lastEvent = s.epoch+1, nil }) }

// Expire ends all watches with the event that says that their version is too old.
func (s *Server) Expire() {
	s.change(func() {
		s.epoch, s.lastEvent = s.epoch+1, object{"type": "ERROR", "object": status(http.StatusGone, "too old resource version")}
	})
}

// Refuse aborts all watches, and answers requests with the verbs list or watch with an HTTP status. Status 0 ends that.
func (s *Server) Refuse(code int, verbs ...string) {
	s.change(func() {
		s.epoch, s.lastEvent = s.epoch+1, nil
		for _, verb := range verbs {
			s.refusals[verb] = code
		}
	})
}

// SetRefusalHeader sets the header fields of the responses that [Server.Refuse] causes.
func (s *Server) SetRefusalHeader(h http.Header) { s.change(func() { s.header = h }) }

// Requests returns how many requests with a verb have had a valid token.
func (s *Server) Requests(verb string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests[verb]
}

func (s *Server) environment() map[string]string {
	host, port, _ := net.SplitHostPort(s.http.Listener.Addr().String())
	return map[string]string{"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port, "MQEDGE_SERVICE_ACCOUNT_DIR": s.accountDir}
}

// write replaces a file atomically, as the kubelet does.
func (s *Server) write(name, content string) {
	temporary := filepath.Join(s.accountDir, "new")
	must.Succeed(s.t, os.WriteFile(temporary, []byte(content), 0o600))
	must.Succeed(s.t, os.Rename(temporary, filepath.Join(s.accountDir, name)))
}

func (s *Server) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
}

func status(code int, message string) object {
	return object{"kind": "Status", "status": "Failure", "code": code, "message": message}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	verb := "list"
	if r.FormValue("watch") == "true" {
		verb = "watch"
	}
	s.mu.Lock()
	code, epoch, header := s.admit(r, verb), s.epoch, s.header
	list := object{"metadata": object{"resourceVersion": strconv.Itoa(len(s.events))}, "items": slices.Collect(maps.Values(s.slices))}
	s.mu.Unlock()
	switch {
	case code != 0:
		maps.Copy(w.Header(), header)
		w.WriteHeader(code)
		send(w, status(code, fmt.Sprintf("User %q cannot %s endpointslices", "system:serviceaccount:iot:mqedge", verb)))
	case verb == "list":
		send(w, list)
	default:
		s.watch(w, r, epoch)
	}
}

// admit returns the status with which a request is refused, or 0. It needs s.mu.
func (s *Server) admit(r *http.Request, verb string) int {
	switch {
	case r.Header.Get("Authorization") != "Bearer "+s.token:
		return http.StatusUnauthorized
	case r.URL.Path != "/apis/discovery.k8s.io/v1/namespaces/"+Namespace+"/endpointslices":
		return http.StatusForbidden
	case r.FormValue("labelSelector") != "kubernetes.io/service-name="+Service:
		return http.StatusBadRequest
	}
	s.requests[verb]++
	return s.refusals[verb]
}

func (s *Server) watch(w http.ResponseWriter, r *http.Request, epoch int) {
	sent, err := strconv.Atoi(r.FormValue("resourceVersion"))
	if err != nil {
		s.t.Errorf("a watch must continue from the version of a list: %v", err)
		return
	}
	for {
		s.mu.Lock()
		events, changed, ended, lastEvent := s.events[sent:], s.changed, s.epoch != epoch, s.lastEvent
		s.mu.Unlock()
		switch {
		case ended && lastEvent == nil:
			panic(http.ErrAbortHandler)
		case ended:
			send(w, lastEvent)
			return
		}
		send(w, events...)
		sent += len(events)
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}

// send ignores errors, because a client may leave at any time.
func send(w http.ResponseWriter, objects ...object) {
	for _, o := range objects {
		_ = json.NewEncoder(w).Encode(o)
	}
	_ = http.NewResponseController(w).Flush()
}
