package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testbrowser"
)

// The fields of the API that tests read.
type (
	listenerState struct {
		Name      string
		Addresses []string
		Protocol  string
		TLS       bool
		Upstream  string
		Active    int
		Accepted  int `json:"accepted_total"`
		Refused   map[string]int
		Closed    map[string]int
		BytesIn   int `json:"bytes_in"`
		BytesOut  int `json:"bytes_out"`
	}
	endpointState struct {
		Absent      string // Why it is not in its pool any more.
		Address     string
		Weight      int
		Source      string
		Up          bool
		Health      string
		Draining    bool
		Ejected     bool
		Reason      string
		Connections int
		Connects    int `json:"connects_total"`
		Failures    int `json:"failures_total"`
	}
	upstreamState struct {
		Name, Protocol string
		Endpoints      []endpointState
		ExHook         struct {
			Nodes []hookNodeState
			Drift []struct{ Node string }
		}
	}
	hookNodeState struct {
		Name, Hooks string
		Calls       int
	}
	certificateState struct {
		File      string
		Listeners []string
		Names     []string
		Error     string
	}
	connectionState struct {
		Listener, Client, Peer, Username, Endpoint string
		ClientID                                   string `json:"client_id"`
		MQTTVersion                                string `json:"mqtt_version"`
		Keepalive                                  int
		ServerName                                 string `json:"server_name"`
		CommonName                                 string `json:"common_name"`
	}
)

// request sends a request to the admin address, with a token unless it is empty.
func (e *edge) request(method, path, token string) (status int, body string, err error) {
	r, err := http.NewRequest(method, "http://"+e.admin+path, nil)
	if err != nil {
		return 0, "", err
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	r.Header.Set("Accept-Encoding", "identity") // Compressing the metrics would cost an edge a megabyte of new memory.
	r.Close = true
	client := &http.Client{Timeout: 4 * patience()} // some requests wait for a drain
	if e.client != nil {
		client = e.client
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text), err
}

// call sends a request that must succeed, and returns the body.
func (e *edge) call(method, path string) string {
	e.t.Helper()
	status, body, err := e.request(method, path, "")
	// The admin address closes a connection whose request takes 5 s to arrive, as it can on a busy host. It has not acted on it then.
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		status, body, err = e.request(method, path, "")
	}
	if err != nil || status != http.StatusOK {
		e.t.Fatalf("%s %s: %d %s %v", method, path, status, body, err)
	}
	return body
}

func fetch[T any](e *edge, path string) T {
	e.t.Helper()
	var v T
	body := e.call("GET", path)
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		e.t.Fatalf("GET %s: %v in %s", path, err, body)
	}
	return v
}

func (e *edge) listener(name string) listenerState {
	e.t.Helper()
	for _, l := range fetch[[]listenerState](e, "/api/v1/listeners") {
		if l.Name == name {
			return l
		}
	}
	e.t.Fatalf("there is no listener %s", name)
	return listenerState{}
}

// addr returns the first address of a listener.
func (e *edge) addr(listener string) string {
	e.t.Helper()
	return e.listener(listener).Addresses[0]
}

func (e *edge) upstream(name string) upstreamState {
	e.t.Helper()
	for _, u := range fetch[[]upstreamState](e, "/api/v1/upstreams") {
		if u.Name == name {
			return u
		}
	}
	e.t.Fatalf("there is no upstream %s", name)
	return upstreamState{}
}

func (e *edge) endpoint(upstream, address string) endpointState {
	e.t.Helper()
	for _, ep := range e.upstream(upstream).Endpoints {
		if ep.Address == address {
			return ep
		}
	}
	e.t.Fatalf("upstream %s has no endpoint %s", upstream, address)
	return endpointState{}
}

// shares returns the number of connections of each endpoint, in the order of the configuration.
func shares(e *edge) []int {
	var all []int
	for _, ep := range e.upstream("emqx").Endpoints {
		all = append(all, ep.Connections)
	}
	return all
}

// metrics returns the values by series. The labels of a series are in alphabetical order.
func (e *edge) metrics() map[string]float64 {
	e.t.Helper()
	series := make(map[string]float64)
	for line := range strings.Lines(e.call("GET", "/metrics")) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, number, _ := strings.CutLast(line, " ")
		value, err := strconv.ParseFloat(number, 64)
		if err != nil {
			e.t.Fatalf("metrics: %q: %v", line, err)
		}
		series[name] = value
	}
	return series
}

var (
	seriesName  = regexp.MustCompile(`^([a-z_0-9]+?)(?:_bucket|_sum|_count)?(?:\{(.*)\})?$`)
	seriesLabel = regexp.MustCompile(`([a-z_]+)="((?:[^"\\]|\\.)*)"`)
)

// labels returns the label names of each metric, in alphabetical order.
func (e *edge) labels() map[string][]string {
	e.t.Helper()
	found := make(map[string][]string)
	for series := range e.metrics() {
		parts := seriesName.FindStringSubmatch(series)
		if parts == nil {
			e.t.Fatalf("cannot read %q", series)
		}
		names := []string{}
		for _, label := range seriesLabel.FindAllStringSubmatch(parts[2], -1) {
			if label[1] != "le" {
				names = append(names, label[1])
			}
		}
		slices.Sort(names)
		found[strings.SplitN(series, "{", 2)[0]], found[parts[1]] = names, names
	}
	return found
}

func (e *edge) awaitMetric(series string, want float64) {
	e.t.Helper()
	eventually(e.t, func() string {
		if got := e.metrics()[series]; got != want {
			return fmt.Sprintf("%s is %v, want %v", series, got, want)
		}
		return ""
	})
}

// awaitActive waits until a listener has this many connections.
func (e *edge) awaitActive(listener string, want int) {
	e.t.Helper()
	e.awaitMetric(fmt.Sprintf(`mqedge_connections_active{listener=%q}`, listener), float64(want))
}

// awaitEndpoints waits until the pool of the upstream has exactly these endpoints.
func (e *edge) awaitEndpoints(upstream string, want ...string) {
	e.t.Helper()
	eventually(e.t, func() string {
		found := map[string]bool{}
		for _, ep := range e.upstream(upstream).Endpoints {
			if ep.Absent == "" {
				found[ep.Address] = true
			}
		}
		for _, w := range want {
			if !found[w] {
				return fmt.Sprintf("%v without %s", found, w)
			}
		}
		if len(found) != len(want) {
			return fmt.Sprintf("%v, want %v", found, want)
		}
		return ""
	})
}

// awaitClients waits until an upstream has n connections.
func (e *edge) awaitClients(upstream string, n int) {
	e.t.Helper()
	eventually(e.t, func() string {
		if got := e.upstream(upstream).Endpoints[0].Connections; got != n {
			return fmt.Sprintf("%s has %d connections, want %d", upstream, got, n)
		}
		return ""
	})
}

// awaitConnections waits until an endpoint of the upstream emqx has n connections.
func (e *edge) awaitConnections(address string, n int) {
	e.t.Helper()
	eventually(e.t, func() string {
		if got := e.endpoint("emqx", address).Connections; got != n {
			return fmt.Sprintf("%s has %d connections, want %d", address, got, n)
		}
		return ""
	})
}

// record is a line of the JSON access log.
type record map[string]any

// awaitAccess waits for a line of the access log on standard output in which field has this value.
func (e *edge) awaitAccess(field string, value any) record {
	e.t.Helper()
	var found record
	eventually(e.t, func() string {
		for _, r := range records(e.t, e.stdout.String()) {
			if r[field] == value {
				found = r
				return ""
			}
		}
		return fmt.Sprintf("no line in the access log with %s %v", field, value)
	})
	return found
}

// records parses the complete lines of a JSON access log.
func records(t testing.TB, text string) []record {
	t.Helper()
	var all []record
	for line := range strings.Lines(text) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		var r record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("access log: %q: %v", line, err)
		}
		all = append(all, r)
	}
	return all
}

type listedProblem struct {
	Kind, Severity, Subject, Message, Remedy string
	Since                                    time.Time
}

// problems returns the list without the kinds that a busy host can cause. If a test takes 40 s, the devices of a [busyEdge] do reconnect
// unusually often.
func (e *edge) problems() (all []listedProblem) {
	e.t.Helper()
	must.Succeed(e.t, json.Unmarshal([]byte(e.call("GET", "/api/v1/problems")), &all))
	return slices.DeleteFunc(all, func(p listedProblem) bool {
		return p.Kind == "relay_stalled" || p.Kind == "clients_reconnecting" || p.Kind == "endpoint_slow" && !strings.Contains(e.t.Name(), "slow")
	})
}

func (e *edge) awaitProblem(kind, text string) (found listedProblem) {
	e.t.Helper()
	eventually(e.t, func() string {
		all := e.problems()
		i := slices.IndexFunc(all, func(p listedProblem) bool { return p.Kind == kind && strings.Contains(p.Message, text) })
		if i < 0 {
			return fmt.Sprintf("no %s with %q in %+v", kind, text, all)
		}
		found = all[i]
		return ""
	})
	return found
}

func (e *edge) awaitNoProblems() {
	e.t.Helper()
	within(e.t, 2*patience(), func() string { // Some kinds end only after a minute.
		if all := e.problems(); len(all) > 0 {
			return fmt.Sprintf("%+v", all)
		}
		return ""
	})
}

// startPage returns a function that loads a dashboard in the one tab of a browser, and returns the text that an expression makes of it.
func startPage(t *testing.T, expression string) func(admin string) (string, error) {
	ctx := testbrowser.Start(t)
	var tab sync.Mutex
	return func(admin string) (string, error) {
		tab.Lock()
		defer tab.Unlock()
		if url, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("location.host")); url != admin {
			if err := chromedp.Do(ctx, chromedp.Navigate("http://"+admin+"/")); err != nil {
				return "", err
			}
		}
		// The page hides its content until it has the status.
		text := `new Promise(function shown(resolve) {
			if (document.getElementById("main").hidden) setTimeout(shown, 50, resolve);
			else resolve(` + expression + `);
		})`
		loading, cancel := context.WithTimeout(ctx, patience())
		defer cancel()
		return chromedp.Run(loading, chromedp.Evaluate[string](text, chromedp.EvalAwaitPromise))
	}
}
