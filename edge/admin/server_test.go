package admin

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"iter"
	"log/slog"
	"math"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/refused"
)

var update = flag.Bool("update", false, "write the golden files")

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

// process is what a Server reads and changes in these tests.
type process struct {
	mu        sync.Mutex
	notReady  string
	reloadErr error
	drainErr  error
	kicked    []string
	drained   []string
	filters   []search
	config    string
	reloading chan struct{} // Reload says that it began, unless nil, and waits for
	release   chan struct{} // this or for its connection to go
	refusal   error         // why it cannot be upgraded
	reopenErr error
	stopping  chan struct{} // closed by Stop, unless nil
}

func (p *process) Listeners() []Listener {
	return []Listener{{Name: "mqtts", Addresses: []string{"127.0.0.1:8884"}, Protocol: "mqtt", TLS: true, Upstream: "emqx", Refused: map[string]uint64{"rate": 3}}}
}

func (p *process) Upstreams() []Upstream {
	return []Upstream{
		{Name: "emqx", Protocol: "mqtt", Endpoints: []Endpoint{
			{Address: "10.0.0.1:1883", Weight: 1, Source: "static", Up: true},
			{Address: "[::1]:1883", Name: "node2"},
		}},
		{Name: "none", Protocol: "tcp"},
	}
}

func (p *process) Drains() Drains {
	return Drains{On: "all edges", Edges: []string{"edge-1"}, Drained: []DrainedEndpoint{{Upstream: "emqx", Endpoint: "10.0.0.9:1883", Name: "gone", Elsewhere: []maintenance.EdgeLoad{}}}}
}
func (p *process) Blocked() []Block {
	return []Block{{ClientID: "dev-7", Until: noon.Add(90 * time.Minute), By: "edge-1"}, {ClientID: "\xff", Until: noon.Add(time.Second), By: "edge-2", Local: true}}
}

func (p *process) Block(id string, lasts time.Duration, local bool) (Blocking, error) {
	if id == "" {
		return Blocking{}, errors.New("the client id is empty")
	}
	return Blocking{Outcome: outcome(local), Ban: Block{ClientID: id, Until: noon.Add(lasts), Local: local}, Kicked: 1}, nil
}

func (p *process) Rebalance(upstream string, how Drain) (time.Duration, maintenance.Outcome, error) {
	if upstream != "emqx" {
		return 0, maintenance.Outcome{}, errors.New("there is no upstream")
	}
	return *how.Over, outcome(how.Local), nil
}

func (p *process) CancelRebalance(_ string, local bool) (maintenance.Outcome, error) {
	return outcome(local), nil
}

func (p *process) ForceReroute(_ string, local bool) (maintenance.Outcome, error) {
	return outcome(local), nil
}

func (p *process) KickGroup(_ context.Context, f group.Filter, o KickOptions) (Kicking, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !o.DryRun {
		p.kicked = append(p.kicked, f.Query().Encode())
	}
	return Kicking{Matching: 2}, nil
}

func (p *process) Unblock(f group.Filter) error {
	if f.ClientID == "dev-7" {
		return nil
	}
	return intent.ErrNotBanned
}
func (p *process) Certificates() []Certificate { return nil }
func (p *process) Members() []gossip.Member    { return nil }
func (p *process) Announcements() announce.Status {
	return announce.Status{Docker: &announce.EngineStatus{Containers: []announce.ContainerStatus{{Name: "a"}}}}
}

func (p *process) Events(since uint64) journal.EventList {
	return journal.EventList{Last: 7, Events: []journal.Event{{ID: 7, FirstID: 3, Time: noon, FirstTime: noon, Count: 2, Level: "warn", Text: "t"}}[min(since/7, 1):]}
}

func (p *process) Day() journal.Day {
	return journal.Day{Mean: p.History(1), Min: p.History(1), Max: p.History(1)}
}

func (p *process) History(since uint64) journal.History {
	return journal.History{Seconds: 2, Last: since, Time: noon, Listeners: []journal.ListenerHistory{{Name: "mqtts", Active: journal.Series{float32(math.NaN()), 1048577, 0.33333}}}}
}

// search has the arguments of a call of Connections.
type search struct {
	filter group.Filter
	limit  int
}

func (p *process) Clients() iter.Seq[*group.Client] {
	return slices.Values([]*group.Client{{Username: "ann"}})
}

func (p *process) Connections(f group.Filter, limit int) (int, iter.Seq[proxy.Connection]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f.Unidentified {
		return 0, nil
	}
	p.filters = append(p.filters, search{f, limit})
	if f.ClientID == "nobody" {
		return 0, slices.Values([]proxy.Connection(nil))
	}
	all := []proxy.Connection{{ID: 1, ClientID: "a"}, {ID: 2, ClientID: "\xff<ü>"}}
	return len(all), slices.Values(all[:min(limit, len(all))])
}

func (p *process) Limits() limits.Usage {
	return limits.Usage{Memory: 812 << 20, MemoryLimit: 4 << 30, Files: 102_950, FileLimit: 1 << 20}
}

func (p *process) Refused(refused.Filter) []refused.Entry { return nil }

func (p *process) Reconnects(string) reconnect.Report { return reconnect.Report{} }

func (p *process) DeviceHistory(string) device.Report { return device.Report{} }

func (p *process) FindDevice(context.Context, string, maintenance.FindOptions) DeviceSearch {
	return maintenance.NewDeviceSearch()
}

func (p *process) OtherEdges() int { return 0 }

func (p *process) Reconnecting() int { return 0 }

func (p *process) Config() []byte { return []byte(p.config) }

func (p *process) Ready() (bool, string) { return p.notReady == "", p.notReady }

func (p *process) Reload(ctx context.Context) (Reload, error) {
	if p.reloading != nil {
		p.reloading <- struct{}{}
		select {
		case <-p.release:
		case <-ctx.Done():
		}
	}
	return Reload{Reloaded: true}, p.reloadErr
}

func (p *process) Problems() []Problem { return nil }
func (p *process) Failures() []string  { return nil }

func (p *process) FailedReload() *FailedReload { return nil }

func (p *process) Upgrade(context.Context) error { return p.refusal }

func (p *process) Reopen(context.Context) error { return p.reopenErr }

func (p *process) Stop(context.Context) error {
	if p.stopping != nil {
		close(p.stopping)
	}
	return nil
}

func (p *process) LatestUpgrade() *upgrade.Report { return nil }

func (p *process) Successors() []container.Process { return nil }

func outcome(local bool) maintenance.Outcome {
	return maintenance.Outcome{On: map[bool]string{true: "this edge alone", false: "all edges"}[local]}
}

// PreviewDrain finds node2 for any target that does not contain "missing".
func (p *process) PreviewDrain(t intent.Target, local bool) (maintenance.Change, error) {
	if strings.Contains(t.Host+t.Upstream+t.Endpoint, "missing") {
		return maintenance.Change{}, intent.NotFoundError("there is no " + t.Host + t.Upstream + t.Endpoint)
	}
	return maintenance.Change{Outcome: outcome(local), Endpoints: []maintenance.Endpoint{{Upstream: "emqx", Endpoint: "[::1]:1883", Name: "node2"}}, Emptied: []string{"emqx"}}, nil
}

func (p *process) ForecastDrain(_ context.Context, t intent.Target, local bool) (maintenance.Forecast, error) {
	change, err := p.PreviewDrain(t, local)
	return maintenance.Forecast{Change: change, Live: 7}, err
}

func (p *process) Fitness(_ context.Context, t intent.Target, local bool) (maintenance.Fitness, error) {
	_, err := p.PreviewDrain(t, local)
	return maintenance.Fitness{Edges: []maintenance.EdgeFitness{{State: maintenance.Complete}}}, err
}

func (p *process) Challenge(_ context.Context, t intent.Target) (Challenge, error) {
	_, err := p.PreviewDrain(t, true)
	return Challenge{}, err
}

func (p *process) Drain(t intent.Target, how Drain) (maintenance.Change, error) {
	action := "drain"
	if how.Over != nil {
		action += " over " + how.Over.String()
	}
	if how.Keep {
		action += " keep"
	}
	change, err := p.changeTarget(action, t, how.Local)
	change.Command, change.Unsaved = "drain-1", "no state file"
	return change, err
}

func (p *process) Enable(t intent.Target, local bool) (maintenance.Change, error) {
	change, err := p.changeTarget("enable", t, local)
	change.Emptied = nil
	return change, err
}

func (p *process) changeTarget(action string, t intent.Target, local bool) (maintenance.Change, error) {
	change, err := p.PreviewDrain(t, local)
	if err != nil {
		return change, err
	}
	if local {
		action += " local"
	}
	if t.Host != "" {
		return change, p.change(action, "host", t.Host)
	}
	return change, p.change(action, t.Upstream, t.Endpoint)
}

func (p *process) DrainProgress(command string) (maintenance.Progress, error) {
	if command != "drain-1" {
		return maintenance.Progress{}, errors.New("this is not the command of a drain")
	}
	report := maintenance.Report{State: maintenance.Complete, Connections: 1, Away: 2, Stranded: 3, Opaque: 4, Paused: "an upgrade is running"}
	return maintenance.Progress{Edges: []maintenance.EdgeProgress{{Edge: "edge-1", Report: report}}, Uncounted: []string{"edge-2"}}, nil
}

func (p *process) SetShare(_ context.Context, listener, upstream string, how ShareChange) (Rerouting, error) {
	action, size := "share", 5000
	if how.Share != nil {
		size = *how.Share
		action += " " + strconv.Itoa(size)
	}
	if how.Local {
		action += " local"
	}
	return Rerouting{
		Listener: listener, Upstream: upstream, Share: float64(size) / 1000, Before: 5, Clients: 12_000, Over: 600, Edges: 3,
	}, p.change(action, listener, upstream)
}

func (p *process) change(action, upstream, endpoint string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drained = append(p.drained, action+" "+upstream+" "+endpoint)
	return p.drainErr
}

func (p *process) Kick(id string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kicked = append(p.kicked, id)
	return 2
}

// acts is what a Server is made of.
type acts interface {
	Source
	Control
}

// serve runs a Server on an address until the test ends and gives where it listens.
func serve(t *testing.T, p acts, bind, tokenFile string) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", bind)
	if err != nil {
		t.Fatal(err)
	}
	gatherer := prometheus.NewRegistry()
	gatherer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "mqedge_answer"}, func() float64 { return 42 }))
	s := New(Options{
		Source: p, Control: p, Gatherer: gatherer, TokenFile: tokenFile, Logger: slog.New(slog.DiscardHandler),
		Version: Version{Version: "1.2.3", Started: noon}, BindHost: "edge-1.internal", IsOwner: owner,
	})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, l) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return net.JoinHostPort("127.0.0.1", port)
}

type reply struct {
	status int
	header http.Header
	body   string
}

// ask sends a request; headers are "Name: value", of which Host is the request's own.
func ask(t *testing.T, method, addr, path string, headers ...string) reply {
	t.Helper()
	r, err := http.NewRequest(method, "http://"+addr+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if name == "Host" {
			r.Host = value
			continue
		}
		r.Header.Set(name, value)
	}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply{answer.StatusCode, answer.Header, string(body)}
}

const (
	loopback = "127.0.0.1:0"
	anywhere = "0.0.0.0:0"
)

func TestEveryPageAnswers(t *testing.T) {
	addr := serve(t, &process{}, loopback, "")
	for path, want := range map[string]string{"/livez": "ok\n", "/readyz": "ready\n", "/metrics": "\nmqedge_answer 42\n", "/": "<title>mqedge", "/api/v1/": "/api/v1/upstreams"} {
		if got := ask(t, http.MethodGet, addr, path); got.status != http.StatusOK || !strings.Contains(got.body, want) {
			t.Errorf("%s: %d %q", path, got.status, got.body)
		}
	}
}

func TestNothingIsAnEmptyListAndNeverNull(t *testing.T) {
	for _, v := range []any{
		journal.Event{}, journal.EventList{}, journal.History{Listeners: []journal.ListenerHistory{{}}, Upstreams: []journal.UpstreamHistory{{Calls: &journal.CallHistory{}}}}, journal.History{},
	} {
		if body, err := json.Marshal(v); err != nil || strings.Contains(string(body), "null") {
			t.Errorf("%T: %s %v", v, body, err)
		}
	}
}

func TestReadyzSaysWhyNot(t *testing.T) {
	addr := serve(t, &process{notReady: "draining"}, loopback, "")
	if got := ask(t, http.MethodGet, addr, "/readyz"); got.status != http.StatusServiceUnavailable || got.body != "draining\n" {
		t.Errorf("%d %q", got.status, got.body)
	}
	if got := ask(t, http.MethodGet, addr, "/livez"); got.status != http.StatusOK {
		t.Errorf("livez: %d", got.status)
	}
}

// net/http's own handler would respond with 200.
func TestOptionsForTheWholeServerIsRefused(t *testing.T) {
	request := &http.Request{Method: http.MethodOptions, URL: &url.URL{Scheme: "http", Host: serve(t, &process{}, loopback, ""), Opaque: "*"}, Close: true}
	response := must.Value(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadRequest {
		t.Errorf("status = %d, want %d", response.StatusCode, http.StatusBadRequest)
	}
}

func TestAnUnknownPathOrAWrongMethodIsAnErrorInJSON(t *testing.T) {
	addr := serve(t, &process{}, loopback, "")
	for _, test := range []struct {
		method, path, allow string
		status              int
	}{
		{"GET", "/api/v1/nothing", "", 404},
		{"GET", "/api/v1/listeners/", "", 404},
		{"GET", "/api/v1/upstreams/emqx/endpoints/10.0.0.1:1883/explode", "", 404},
		{"POST", "/api/v1/listeners", "GET, HEAD", 405},
		{"GET", "/api/v1/reload", "POST", 405},
		{"PUT", "/api/v1/connections", "DELETE, GET, HEAD", 405},
		{"OPTIONS", "/api/v1/reload", "POST", 405},
	} {
		got := ask(t, test.method, addr, test.path)
		var said map[string]string
		if err := json.Unmarshal([]byte(got.body), &said); err != nil || said["error"] == "" {
			t.Errorf("%s %s: %q", test.method, test.path, got.body)
		}
		if got.status != test.status || got.header.Get("Allow") != test.allow {
			t.Errorf("%s %s: %d, Allow %q", test.method, test.path, got.status, got.header.Get("Allow"))
		}
	}
}

func TestAReloadThatFailsListsItsProblems(t *testing.T) {
	p := &process{}
	addr := serve(t, p, loopback, "")
	if got := ask(t, http.MethodPost, addr, "/api/v1/reload"); got.status != http.StatusOK {
		t.Errorf("%d %s", got.status, got.body)
	}
	p.reloadErr = errors.Join(errors.New("a.yaml:1:2: log: wrong"), errors.New("a.yaml:3:4: drain: wrong"))
	got := ask(t, http.MethodPost, addr, "/api/v1/reload")
	want := `{"error":"the configuration was not loaded; the previous configuration stays in force","problems":["a.yaml:1:2: log: wrong","a.yaml:3:4: drain: wrong"]}`
	if got.status != http.StatusUnprocessableEntity || strings.TrimSpace(got.body) != want {
		t.Errorf("%d\n got %s\nwant %s", got.status, got.body, want)
	}
}

func TestADrainThatFailsIsAConflict(t *testing.T) {
	p := &process{}
	addr := serve(t, p, loopback, "")
	p.drainErr = errors.New("it has just left")
	if got := ask(t, http.MethodPost, addr, "/api/v1/upstreams/emqx/endpoints/10.0.0.1:1883/drain"); got.status != http.StatusConflict {
		t.Errorf("%d %s", got.status, got.body)
	}
}
