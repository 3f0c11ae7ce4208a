package dns_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/dns"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// running is a source that runs, with the sets of endpoints that it found and the lines that it logged.
type running struct {
	*dns.Source
	sets chan []balancer.Endpoint
	log  chan string
}

func run(t *testing.T, o dns.Options) *running {
	t.Helper()
	return runAfter(t, discovery.Report{}, o)
}

func runAfter(t *testing.T, previous discovery.Report, o dns.Options) *running {
	t.Helper()
	r := &running{sets: make(chan []balancer.Endpoint, 100), log: make(chan string, 100)}
	o.Interval, o.Timeout = cmp.Or(o.Interval, 20*time.Millisecond), 10*time.Second
	o.Log = slog.New(slog.NewTextHandler(lines(r.log), nil))
	s, err := dns.New(o)
	if err != nil {
		t.Fatal(err)
	}
	r.Source = s
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Run(ctx, previous, func(report discovery.Report) {
			if report.Query != o.Name {
				t.Errorf("the report is for %q, want %q", report.Query, o.Name)
			}
			r.sets <- report.Ready
		})
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return r
}

type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// next waits for these endpoints. Others may come first, because each address family is answered on its own.
func (r *running) next(t *testing.T, want ...string) {
	t.Helper()
	for got := []string(nil); !slices.Equal(got, want); {
		select {
		case set := <-r.sets:
			got = nil
			for _, e := range set {
				text := fmt.Sprintf("%s x%d", e.Addr, e.Weight)
				if e.Backup {
					text += " backup"
				}
				if e.Source != "dns" {
					t.Errorf("source %q", e.Source)
				}
				got = append(got, text)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// logs expects the next line of the log to contain all of these texts, and returns it.
func (r *running) logs(t *testing.T, want ...string) string {
	t.Helper()
	select {
	case line := <-r.log:
		for _, text := range want {
			if !strings.Contains(line, text) {
				t.Fatalf("logged %s, want %q", line, want)
			}
		}
		return line
	case <-time.After(20 * time.Second):
		t.Fatalf("nothing logged, want %q", want)
	}
	return ""
}

func TestAddressesOfBothFamiliesAreUsedInOrder(t *testing.T) {
	s := serve(t)
	s.set("emqx.test.", a("10.0.0.10"), a("10.0.0.9"), a("2001:db8::1"), a("0.0.0.0"))
	r := run(t, dns.Options{Name: "emqx.test.", Port: 1883, Resolver: s.addr})
	r.next(t, "10.0.0.9:1883 x1", "10.0.0.10:1883 x1", "[2001:db8::1]:1883 x1")

	s.set("emqx.test.", a("10.0.0.10"), a("10.0.0.11"))
	r.next(t, "10.0.0.10:1883 x1", "10.0.0.11:1883 x1")
}

func TestTheNameIsResolvedAgainWhenNoEndpointWorks(t *testing.T) {
	s := serve(t)
	s.set("emqx.test.", a("10.0.0.1"))
	pool := balancer.New("emqx", balancer.Options{})
	pool.Update([]balancer.Endpoint{{Addr: "10.0.0.1:1883"}})
	r := run(t, dns.Options{Name: "emqx.test.", Port: 1883, Resolver: s.addr, Interval: time.Hour, Pool: pool})
	r.next(t, "10.0.0.1:1883 x1")
	s.set("emqx.test.", a("10.0.0.2"))
	lease, err := pool.Pick(balancer.PickInfo{})
	if err != nil {
		t.Fatal(err)
	}
	lease.Done(balancer.ConnectFailed)
	r.next(t, "10.0.0.2:1883 x1")
}

func TestTheLastGoodAnswerIsKept(t *testing.T) {
	s := serve(t)
	s.set("emqx.test.", a("10.0.0.1"))
	r := run(t, dns.Options{Name: "emqx.test.", Port: 1883, Resolver: s.addr})
	r.next(t, "10.0.0.1:1883 x1")
	for _, bad := range []struct {
		do     func()
		reason string
	}{
		{func() { s.fail(dnsmessage.RCodeServerFailure) }, "server misbehaving"},
		{func() { s.fail(dnsmessage.RCodeNameError) }, "the name does not exist"},
		{func() { s.set("emqx.test.") }, "has no records of this type"},
		{func() { s.set("emqx.test.", a("0.0.0.0"), a("224.0.0.1")) }, "no usable address"},
	} {
		bad.do()
		r.logs(t, "the last good answer stays in use", "endpoints=1", bad.reason)
		testwait.Until(t, "the failure is a problem", func() bool { return strings.Contains(fmt.Sprint(r.Problem()), bad.reason) })
		s.fail(dnsmessage.RCodeSuccess)
		s.set("emqx.test.", a("10.0.0.1"))
		r.logs(t, "succeed again")
		testwait.Until(t, "the problem has ended", func() bool { return r.Problem() == nil })
	}
	select {
	case set := <-r.sets:
		t.Fatalf("the endpoints became %v", set)
	default:
	}
	s.set("emqx.test.", a("10.0.0.2"))
	r.next(t, "10.0.0.2:1883 x1")
}

func TestServiceRecordsHaveWeightsAndTheBestPriorityIsPrimary(t *testing.T) {
	s := serve(t)
	s.set("_mqtt._tcp.test.", srv("b.test.", 1883, 20, 0), srv("a.test.", 2883, 10, 5), srv("c.test.", 1883, 10, 0))
	s.set("a.test.", a("10.0.0.1"), a("10.0.0.4"))
	s.set("b.test.", a("10.0.0.2"))
	s.set("c.test.", a("10.0.0.3"))
	r := run(t, dns.Options{Name: "_mqtt._tcp.test.", Type: dns.SRV, Resolver: s.addr})
	want := []string{"10.0.0.1:2883 x5", "10.0.0.3:1883 x1", "10.0.0.4:2883 x5", "10.0.0.2:1883 x1 backup"}
	r.next(t, want...)

	s.set("a.test.") // one target cannot be resolved: it keeps its addresses
	r.logs(t, "a.test", "endpoints=4")
	s.set("_mqtt._tcp.test.", srv("b.test.", 1883, 20, 7), srv("c.test.", 1883, 30, 0))
	r.next(t, "10.0.0.2:1883 x7", "10.0.0.3:1883 x1 backup")
}

func TestALongAnswerComesOverTCP(t *testing.T) {
	s := serve(t)
	s.set("emqx.test.", a("10.0.0.1"))
	s.mu.Lock()
	s.tooLong = true
	s.mu.Unlock()
	r := run(t, dns.Options{Name: "emqx.test.", Port: 1883, Resolver: s.addr})
	r.next(t, "10.0.0.1:1883 x1")
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overTCP == 0 {
		t.Error("nobody asked over TCP")
	}
}

func TestAFailureIsLoggedWithoutPortsThatDifferEachTime(t *testing.T) {
	r := run(t, dns.Options{Name: "emqx.test.", Port: 1883, Resolver: "127.0.0.1:1"})
	if line := r.logs(t, "connection refused"); strings.Contains(line, "->") {
		t.Errorf("logged %s", line)
	}
}

func TestBadOptionsAreNamed(t *testing.T) {
	for want, o := range map[string]dns.Options{
		"dns.name":     {},
		"dns.port":     {Name: "x"},
		"dns.type":     {Name: "x", Type: "mx"},
		"dns.interval": {Name: "x", Port: 1, Interval: -1},
	} {
		if _, err := dns.New(o); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: %v, want it to begin with %s", o, err, want)
		}
	}
}

func TestAFamilyThatIsNotAnsweredKeepsItsEndpointsUntilItIs(t *testing.T) {
	for kind, target := range map[dns.Type]string{dns.A: "", dns.SRV: "emqx.test"} {
		s := serve(t)
		s.set("emqx.test.", srv("emqx.test.", 1883, 0, 0), a("10.0.0.2"), a("fd00::2"))
		release := s.holdAAAA(t)
		known := []balancer.Endpoint{{Addr: "10.0.0.1:1883", Name: target}, {Addr: "[fd00::1]:1883", Name: target}}
		o := dns.Options{Name: "emqx.test.", Type: kind, Port: 1883, Resolver: s.addr, Interval: time.Hour}
		r := runAfter(t, discovery.Report{Query: o.Name, Ready: known}, o)
		r.next(t, "10.0.0.2:1883 x1", "[fd00::1]:1883 x1")
		release()
		r.next(t, "10.0.0.2:1883 x1", "[fd00::2]:1883 x1")
	}
}

func TestEndpointsAreOnlyInheritedForTheSameName(t *testing.T) {
	for previousName, want := range map[string][]string{
		"blue.test.":  {"10.0.0.2:1883 x1", "[fd00::1]:1883 x1"},
		"green.test.": {"10.0.0.2:1883 x1"},
	} {
		s := serve(t)
		s.set("blue.test.", a("10.0.0.2"))
		release := s.holdAAAA(t)
		previous := discovery.Report{Query: previousName, Ready: []balancer.Endpoint{{Addr: "[fd00::1]:1883"}}}
		runAfter(t, previous, dns.Options{Name: "blue.test.", Port: 1883, Resolver: s.addr, Interval: time.Hour}).next(t, want...)
		release()
	}
}

func TestARecordWithoutAServiceDoesNotMakeTheOthersBackups(t *testing.T) {
	s := serve(t)
	s.set("_mqtt._tcp.test.", srv("gone.test.", 0, 10, 0), srv("a.test.", 1883, 20, 0), srv("b.test.", 1883, 30, 0))
	s.set("a.test.", a("10.0.0.1"))
	s.set("b.test.", a("10.0.0.2"))
	r := run(t, dns.Options{Name: "_mqtt._tcp.test.", Type: dns.SRV, Resolver: s.addr})
	r.next(t, "10.0.0.1:1883 x1", "10.0.0.2:1883 x1 backup")
}
