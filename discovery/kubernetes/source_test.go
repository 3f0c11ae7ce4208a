package kubernetes

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/test/bufconn"

	"github.com/mqedge/mqedge/discovery/kubernetes/kubetest"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

var (
	first  = kubetest.Pod{Name: "emqx-0", UID: "u0", Address: "10.0.0.1:1883"}
	second = kubetest.Pod{Name: "emqx-1", UID: "u1", Address: "10.0.0.2:1883"}
)

// memoryAPI is an API server without sockets, so that the clock of synctest passes pauses and timeouts at once.
type memoryAPI struct {
	*kubetest.Server
	listener *bufconn.Listener
}

// memoryListener has the address that the server's certificate names.
type memoryListener struct{ *bufconn.Listener }

func (memoryListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

func startAPI(t *testing.T) memoryAPI {
	l := bufconn.Listen(1 << 16)
	return memoryAPI{kubetest.Serve(t, memoryListener{l}), l}
}

// watcher is a running source. Its updates and its log lines arrive in one sequence, so a test also sees what must not happen between them.
type watcher struct {
	t      *testing.T
	api    memoryAPI
	events chan string
}

func startWatcher(t *testing.T, api memoryAPI, port string) *watcher {
	t.Helper()
	w := &watcher{t: t, api: api, events: make(chan string, 100)}
	source, err := New(Options{Getenv: api.Getenv, Service: kubetest.Service, Port: port, Log: slog.New(slog.NewTextHandler(w, nil))})
	if err != nil {
		t.Fatal(err)
	}
	source.cluster.dial = func(ctx context.Context, _, _ string) (net.Conn, error) { return api.listener.DialContext(ctx) }
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { source.watch(ctx, func(pods []Pod) { w.events <- "[" + describe(pods) + "]" }) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	return w
}

// watching returns a source that has reported the first pod, and whose watch has reported the second.
func watching(t *testing.T) *watcher {
	t.Helper()
	api := startAPI(t)
	api.Put(first)
	w := startWatcher(t, api, "")
	w.next("[emqx-0 10.0.0.1:1883]")
	api.Put(second)
	w.next("[emqx-0 10.0.0.1:1883, emqx-1 10.0.0.2:1883]")
	return w
}

func (w *watcher) Write(line []byte) (int, error) {
	w.events <- string(line)
	return len(line), nil
}

// next waits for the next update or log line, which must contain all the texts.
func (w *watcher) next(texts ...string) {
	w.t.Helper()
	select {
	case got := <-w.events:
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) }) {
			w.t.Fatalf("got %s, want %q", got, texts)
		}
	case <-time.After(2 * time.Minute):
		w.t.Fatalf("got nothing, want %q", texts)
	}
}

func TestTheSourceFollowsAPodThroughItsLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, pod := watching(t), second
		w.api.Put(pod) // No change, so no update.
		pod.Terminating = true
		w.api.Put(pod)
		w.next("emqx-1 10.0.0.2:1883 terminating]")
		pod.NotServing = true
		w.api.Put(pod)
		w.next("emqx-1 10.0.0.2:1883 not-serving terminating]")
		w.api.Delete(pod.Name)
		w.next("[emqx-0 10.0.0.1:1883]")
		w.api.Delete(first.Name)
		w.next("WARN", "check that namespace iot has a Service named emqx")
		w.next("[]")
		if lists := w.api.Requests("list"); lists != 1 {
			t.Errorf("%d lists, want the changes to come from the watch", lists)
		}
	})
}

func TestAnExpiredWatchIsFollowedByAListWithoutAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watching(t)
		w.api.Expire()
		w.api.Delete(first.Name)
		w.next("[emqx-1 10.0.0.2:1883]")
	})
}

func TestTheSourceReconnectsWithTheRotatedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watching(t)
		w.api.RotateToken("second")
		w.api.Disconnect()
		w.next("WARN", "the watch was interrupted")
		w.next("succeed again")
		w.api.Delete(first.Name)
		w.next("[emqx-1 10.0.0.2:1883]")
	})
}

func TestTheLastAnswerStaysWhileTheServerFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watching(t)
		w.api.Refuse(http.StatusServiceUnavailable, "list")
		w.next("WARN", "the last answer stays in use")
		w.next("WARN", "503 Service Unavailable")
		w.api.Delete(second.Name)
		w.api.Refuse(0, "list")
		w.next("[emqx-0 10.0.0.1:1883]")
		w.next("succeed again")
	})
}

func TestAMissingPermissionIsReportedWithTheRole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, verb := range []string{"list", "watch"} {
			api := startAPI(t)
			api.Put(first)
			api.Refuse(http.StatusForbidden, verb)
			w := startWatcher(t, api, "")
			if verb == "watch" {
				w.next("[emqx-0 10.0.0.1:1883]")
			}
			w.next("WARN", "system:serviceaccount:iot:mqedge", "cannot "+verb, "Role in namespace iot", "resources: [endpointslices], verbs: [list, watch]")
		}
	})
}

func TestAnUnknownPortIsReportedOnceAndChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := startAPI(t)
		api.Put(first)
		w := startWatcher(t, api, "mqtts")
		w.next("WARN", "no TCP port named mqtts", "mqtt 1883")
		api.Put(first)
		api.Delete(first.Name)
		w.next("no EndpointSlices")
	})
}

func TestTheTokenIsNotSentToAServerOfAnotherCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := startAPI(t)
		other := testcert.NewCA(t)
		if err := os.WriteFile(filepath.Join(api.Getenv("MQEDGE_SERVICE_ACCOUNT_DIR"), "ca.crt"), other.PEM(), 0o600); err != nil {
			t.Fatal(err)
		}
		startWatcher(t, api, "").next("WARN", "certificate signed by unknown authority")
	})
}

func TestNewSaysWhatThePodLacks(t *testing.T) {
	if _, err := New(Options{Getenv: func(string) string { return "" }}); err == nil || !strings.Contains(err.Error(), "run mqedge in a pod") {
		t.Errorf("outside a pod: %v", err)
	}
	for _, file := range []string{"token", "ca.crt", "namespace"} {
		api := startAPI(t)
		if err := os.Remove(filepath.Join(api.Getenv("MQEDGE_SERVICE_ACCOUNT_DIR"), file)); err != nil {
			t.Fatal(err)
		}
		if _, err := New(Options{Getenv: api.Getenv}); !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "automountServiceAccountToken") {
			t.Errorf("without %s: %v", file, err)
		}
	}
}

func TestPausesGrowUntilAWatchHasLasted(t *testing.T) {
	var pause time.Duration
	for _, want := range []time.Duration{200, 400, 800, 1600, 3200, 6400, 10_000, 10_000} {
		if pause = nextPause(pause, time.Second); pause != want*time.Millisecond {
			t.Fatalf("the pause is %v, want %d ms", pause, want)
		}
	}
	if pause = nextPause(pause, time.Minute); pause != minPause {
		t.Errorf("after a watch of a minute the pause is %v", pause)
	}
}
