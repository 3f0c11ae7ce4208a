package endpoints

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/probe"
)

func newCheck(log *testlog.Buffer, s CheckSettings) *Check {
	c := NewCheck(CheckOptions{
		CheckSettings: s, Upstream: "emqx", Pool: balancer.New("emqx", balancer.Options{}), ClientID: "probe",
		Mismatches: NewMismatches("emqx", log.Logger()), Log: log.Logger(),
	})
	c.Configure(dial.Dialer{Proxy: s.SendProxy}, nil)
	return c
}

func TestEveryTypeOfCheckAsksInItsOwnWay(t *testing.T) {
	for _, c := range []struct {
		settings CheckSettings
		want     balancer.Prober
	}{
		{CheckSettings{Type: "tcp", Port: 9, SendProxy: 2}, probe.AtPort{Port: 9, Prober: probe.TCP{Dialer: dial.Dialer{Proxy: 2}}}},
		{CheckSettings{Type: "mqtt", Username: "u", Password: "p", SendProxy: 2}, probe.AtPort{Prober: probe.MQTT{Memory: new(probe.Memory), Dialer: dial.Dialer{Proxy: 2}, ClientID: "probe", Username: "u", Password: "p"}}},
		{CheckSettings{Type: "http", Port: 80, Path: "/x", SendProxy: 2}, probe.HTTP{Port: 80, Path: "/x"}},
		{CheckSettings{Type: "http", Path: "/x", SendProxy: 2}, probe.HTTP{Dialer: dial.Dialer{Proxy: 2}, Path: "/x"}},
		{CheckSettings{Type: "grpc", Port: 9}, probe.AtPort{Port: 9, Prober: probe.GRPC{}}},
		{CheckSettings{Type: "emqx", Path: "/x"}, &probe.EMQX{Path: "/x"}},
	} {
		if got := newCheck(&testlog.Buffer{}, c.settings).probers[c.settings.Port]; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v: %+v, want %+v", c.settings, got, c.want)
		}
	}
}

func TestChecksUseTheCurrentSourceAddressesAndTLSWhereTheEndpointHasIt(t *testing.T) {
	for _, c := range []struct {
		settings CheckSettings
		want     bool
	}{
		{CheckSettings{Type: "mqtt"}, true},
		{CheckSettings{Type: "mqtt", Port: 8883}, true},
		{CheckSettings{Type: "http"}, true},
		{CheckSettings{Type: "http", Port: 18083}, false},
		{CheckSettings{Type: "emqx"}, false},
		{CheckSettings{Type: "grpc"}, true},
		{CheckSettings{Type: "tcp"}, false},
	} {
		check := newCheck(&testlog.Buffer{}, c.settings)
		for _, name := range []string{"old", "new"} { // a reload goes on with the same check
			sources := ports.New()
			check.Configure(dial.Dialer{Sources: sources, TLS: func(string) *tls.Config { return &tls.Config{ServerName: name} }}, nil)
			d := dialerOf(check.probers[c.settings.Port])
			if (d.TLS != nil) != c.want || c.want && d.TLS("").ServerName != name {
				t.Errorf("%+v does not have the %s TLS configuration, or should have none", c.settings, name)
			}
			if d.Sources != sources {
				t.Errorf("%+v does not use the %s source addresses", c.settings, name)
			}
		}
	}
}

func dialerOf(p balancer.Prober) dial.Dialer {
	if at, ok := p.(probe.AtPort); ok {
		p = at.Prober
	}
	return reflect.Indirect(reflect.ValueOf(p)).FieldByName("Dialer").Interface().(dial.Dialer)
}

func TestAMismatchOfPROXYProtocolIsLoggedOncePerChange(t *testing.T) {
	var log testlog.Buffer
	c := newCheck(&log, CheckSettings{Type: "mqtt"})
	p := &answering{}
	c.probers[c.options.Port] = p
	mismatch := &probe.ProxyMismatch{Expects: true}
	for i, step := range []struct {
		err        error
		mismatches bool
		warned     int
		agreed     int
	}{
		{nil, false, 0, 0},
		{mismatch, true, 1, 0},
		{mismatch, true, 1, 0},
		{errors.New("connection refused"), true, 1, 0}, // it is restarted, with or without the header
		{context.Canceled, true, 1, 0},
		{mismatch, true, 1, 0},
		{balancer.Draining{}, false, 1, 1},
		{nil, false, 1, 1},
		{mismatch, true, 2, 1},
		{nil, false, 2, 2},
	} {
		p.err = step.err
		if err := c.Probe(t.Context(), "10.0.0.1:1883"); err != step.err {
			t.Errorf("step %d: %v", i, err)
		}
		warned, agreed := log.Count("PROXY protocol on one side only"), log.Count("agree about the PROXY protocol")
		if got := c.mismatches.has("10.0.0.1:1883"); got != step.mismatches || warned != step.warned || agreed != step.agreed {
			t.Errorf("step %d: %v, logged %d and %d times", i, got, warned, agreed)
		}
		if c.mismatches.has("10.0.0.2:1883") {
			t.Error("another endpoint has it too")
		}
	}
}

func TestAMismatchAtAnotherPortIsNotOneOfTheUpstream(t *testing.T) {
	found := NewMismatches("emqx", slog.New(slog.DiscardHandler))
	for port, want := range map[int]bool{0: true, 1884: false} {
		c := NewCheck(CheckOptions{Type: "mqtt", Port: port, Mismatches: found, Log: slog.New(slog.DiscardHandler)})
		c.probers = map[int]balancer.Prober{c.options.Port: &answering{err: &probe.ProxyMismatch{Expects: true}}}
		addr := map[int]string{0: "a:1883", 1884: "b:1883"}[port]
		c.Probe(t.Context(), addr)
		if found.has(addr) != want || !c.mismatches.has(addr) {
			t.Errorf("port %d: the upstream has it: %v", port, !want)
		}
	}
}

func TestLateChecksAreLogged(t *testing.T) {
	var log testlog.Buffer
	c := newCheck(&log, CheckSettings{Type: "tcp", Interval: 5 * time.Second, Timeout: 2 * time.Second, Rise: 2, Fall: 3})
	o := c.poolOptions()
	if o.Prober != c || o.Interval != 5*time.Second || o.Timeout != 2*time.Second || o.Rise != 2 || o.Fall != 3 {
		t.Errorf("%+v", o)
	}
	o.OnLate(time.Minute)
	if log.Count("health checks are late") != 1 {
		t.Errorf("log:\n%s", &log)
	}
}

func TestEachEndpointIsCheckedAtItsOwnPortWithTheAuthorization(t *testing.T) {
	api := func(status int) int {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Basic abc" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			w.WriteHeader(status)
		}))
		t.Cleanup(server.Close)
		return server.Listener.Addr().(*net.TCPAddr).Port
	}
	for _, kind := range []string{"emqx", "http"} {
		c := NewCheck(CheckOptions{
			Type: kind, Port: api(http.StatusOK), Authorization: "Basic abc",
			Ports: map[string]int{"127.0.0.1:2": api(http.StatusServiceUnavailable)},
			Log:   (&testlog.Buffer{}).Logger(),
		})
		c.Configure(dial.Dialer{}, nil)
		if err := c.Probe(t.Context(), "127.0.0.1:1"); err != nil {
			t.Errorf("%s at the common port: %v", kind, err)
		}
		if err := c.Probe(t.Context(), "127.0.0.1:2"); err == nil {
			t.Errorf("%s: the node that is being evacuated passes", kind)
		}
	}
}
