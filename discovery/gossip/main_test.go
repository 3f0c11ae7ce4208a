package gossip

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testselect"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// memberlist's own timers sleep on for up to a few probe intervals after it was shut down.
func TestMain(m *testing.M) {
	code := testselect.Of(m, testselect.WholePackage).Run()
	if code == 0 {
		var err error
		for range 50 {
			if err = goleak.Find(); err == nil {
				break
			}
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "leaked:", err)
			code = 1
		}
	}
	os.Exit(code)
}

// fast makes memberlist find out in a second what takes it ten.
func fast(c *memberlist.Config) {
	c.GossipInterval = 20 * time.Millisecond
	c.ProbeInterval = 200 * time.Millisecond
	c.ProbeTimeout = 100 * time.Millisecond
	c.SuspicionMult = 3
	c.SuspicionMaxTimeoutMult = 2
	c.PushPullInterval = time.Second
	c.TCPTimeout = 2 * time.Second
	c.GossipToTheDeadTime = 2 * time.Second
	c.AwarenessMaxMultiplier = 2
}

// running is a node that runs until kill, or the end of the test.
type running struct {
	*Node
	t    testing.TB
	end  context.CancelFunc
	done chan error
}

// kill ends a node without a word to the others.
func (r *running) kill() {
	r.t.Helper()
	r.end()
	select {
	case err := <-r.done:
		if err != nil {
			r.t.Errorf("%s: Run: %v", r.name, err)
		}
		r.done <- nil
	case <-time.After(30 * time.Second):
		r.t.Fatalf("%s: Run did not return", r.name)
	}
	// A member's name contains the time of its start. A simulated clock may not have moved since then, and a restart would get the same name.
	time.Sleep(time.Nanosecond)
}

func (r *running) leave() {
	r.t.Helper()
	if err := r.Leave(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	r.kill()
}

// stop ends a node as SIGTERM ends an agent.
func (r *running) stop() {
	r.t.Helper()
	must.Succeed(r.t, r.Stop(r.t.Context()))
	r.kill()
}

func start(t testing.TB, o Options) *running {
	t.Helper()
	if o.Bind == "" {
		o.Bind = "127.0.0.1:0"
	}
	if o.KeyFile == "" {
		o.KeyFile = testkey.File(t)
	}
	if o.tune == nil {
		o.tune = fast
	}
	if o.rejoin == 0 {
		o.rejoin = 500 * time.Millisecond
	}
	if o.Log == nil {
		o.Log = slog.New(slog.NewTextHandler(&testlog.Buffer{}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	n, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return run(t, n)
}

// run runs a node until the end of the test.
func run(t testing.TB, n *Node) *running {
	t.Helper()
	if err := n.Listen(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{n, t, cancel, make(chan error, 1)}
	go func() { r.done <- n.Run(ctx) }()
	t.Cleanup(r.kill)
	return r
}

// sees waits until a node knows exactly these endpoints of a service. Each is its address, with the state if it is not present.
func sees(t testing.TB, n *running, service string, want ...string) {
	t.Helper()
	slices.Sort(want)
	testwait.For(t, func() string {
		if got := known(n, service); !slices.Equal(got, want) {
			return fmt.Sprintf("%s sees %s %v, want %v", n.name, service, got, want)
		}
		return ""
	})
}

func known(n *running, service string) []string {
	var got []string
	for _, e := range n.Endpoints(service) {
		text := e.Addr
		if e.State != Present {
			text += " " + e.State.String()
		}
		got = append(got, text)
	}
	slices.Sort(got)
	return got
}

func announce(t testing.TB, n *running, announcements ...Announcement) {
	t.Helper()
	if err := n.Announce(announcements); err != nil {
		t.Fatal(err)
	}
}

func at(service string, addrs ...string) []Announcement {
	var all []Announcement
	for _, a := range addrs {
		all = append(all, Announcement{Service: service, Addr: a})
	}
	return all
}

func many(count int) []Announcement {
	all := make([]Announcement, count)
	for i := range all {
		all[i] = Announcement{Service: "emqx", Addr: fmt.Sprintf("10.1.%d.%d:1883", i/250, i%250+1), Weight: 1,
			Tags: map[string]string{"zone": "a"}, Facts: map[string]string{"send_proxy": "v2"}}
	}
	return all
}

func members(t testing.TB, want int, nodes ...*running) {
	t.Helper()
	testwait.For(t, func() string {
		for _, n := range nodes {
			if got := n.Stats().Members; got != want {
				return fmt.Sprintf("%s has %d members, want %d", n.name, got, want)
			}
		}
		return ""
	})
}

func join(nodes ...*running) []string {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Addr().String())
	}
	return addrs
}

func key(fill byte) string {
	return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(string(fill), 32)))
}

func writeKeys(t testing.TB, file string, keys ...string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(strings.Join(keys, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func keyFile(t testing.TB, keys ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "keys")
	writeKeys(t, file, keys...)
	return file
}

func prefixes(texts ...string) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func drain(key, value string) records.Record {
	return records.Record{Kind: "drain", Key: key, Value: []byte(value)}
}

// write stores a record that ends after ttl in the store of a node.
func write(t testing.TB, n interface{ Records() *records.Store }, r records.Record, ttl time.Duration) records.Record {
	t.Helper()
	now := time.Now()
	r.Until = now.Add(ttl)
	r, err := n.Records().Write(r, now)
	must.Succeed(t, err)
	return r
}

// applying returns the records of a kind that apply, each as key=value.
func applying(store *records.Store, kind string, now time.Time) (list []string) {
	for _, r := range store.List(kind, now) {
		if r.Applies(now) {
			list = append(list, r.Key+"="+string(r.Value))
		}
	}
	return list
}

// holds waits until exactly these records of a kind apply at a node.
func holds(t testing.TB, n *running, kind string, want ...string) {
	t.Helper()
	testwait.For(t, func() string {
		if got := applying(n.Records(), kind, time.Now()); !slices.Equal(got, want) {
			return fmt.Sprintf("%s has the %s records %q, want %q", n.name, kind, got, want)
		}
		return ""
	})
}

// hasProblem waits until the problem of a node contains a text, or with "" until it has none.
func hasProblem(t testing.TB, n *running, want string) {
	t.Helper()
	testwait.For(t, func() string {
		if err := n.Problem(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			return fmt.Sprintf("the problem is %v, want %q", err, want)
		}
		return ""
	})
}
