package doctor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/testkey"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func listen(t *testing.T, network, address string) *net.TCPListener {
	t.Helper()
	ln, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln.(*net.TCPListener)
}

func parse(t *testing.T, text string) *configs.Config {
	t.Helper()
	c, problems := configs.Parse("mqedge.yaml", []byte(testkey.Add(text, testkey.File(t))))
	if problems.Err() != nil {
		t.Fatal(problems)
	}
	return c
}

func TestTheHolderOfATakenPortIsFoundOnARealHost(t *testing.T) {
	t.Parallel()
	testneed.IPv6(t)
	for _, test := range []struct{ network, holds, wants string }{
		{"tcp4", "127.0.0.1:PORT", "127.0.0.1:PORT"},
		{"tcp4", "127.0.0.1:PORT", "0.0.0.0:PORT"},
		{"tcp", "[::]:PORT", "0.0.0.0:PORT"},
		{"tcp", "[::1]:PORT", ":PORT"},
		{"tcp4", "127.0.0.1:PORT", "[::]:PORT"},
		{"tcp4", "0.0.0.0:PORT", "127.0.0.1:PORT"},
	} {
		port := fmt.Sprint(testport.ReserveAt(t, "::").Port()) // no other process has it on any address
		ln := listen(t, test.network, strings.Replace(test.holds, "PORT", port, 1))
		wants := strings.Replace(test.wants, "PORT", port, 1)
		c := parse(t, `{listeners: {a: {bind: "`+wants+`", upstream: b}}, upstreams: {b: {endpoints: [{address: "127.0.0.1:1"}]}}, admin: {bind: ""}}`)
		h := Read(t.Context(), Options{Config: c, Offline: true})
		if err := h.Binds[wants]; !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s beside %s: %v", wants, ln.Addr(), err)
		}
		found := findings("addresses", c, h)
		// The test itself has the port, and a process does not look at itself.
		if len(found) != 1 || found[0].Severity != Error || !strings.Contains(found[0].Why, "is in use by") {
			t.Errorf("%s beside %s: %+v", wants, ln.Addr(), found)
		}
		ln.Close()
	}
}

func TestAFreePortCanBeBound(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "0.0.0.0", "[::]", ""} {
		wants := fmt.Sprintf("%s:%d", host, testport.ReserveAt(t, "::").Port())
		c := parse(t, `{listeners: {a: {bind: "`+wants+`", upstream: b}}, upstreams: {b: {endpoints: [{address: "127.0.0.1:1"}]}}, admin: {bind: ""}}`)
		if err := Read(t.Context(), Options{Config: c, Root: t.TempDir(), Offline: true}).Binds[wants]; err != nil {
			t.Errorf("%s cannot be bound: %v", wants, err)
		}
	}
}

func TestARealHostIsRead(t *testing.T) {
	t.Parallel()
	testneed.Linux(t, "/proc")
	h := Read(t.Context(), Options{})
	if h.OpenFiles.Hard == 0 || h.Memory.Total == 0 || h.Release == "" || h.Root != (os.Geteuid() == 0) {
		t.Errorf("%+v", h)
	}
	for _, key := range []string{rangeKey, "net.core.somaxconn"} {
		if h.Sysctls[key] == "" {
			t.Errorf("no %s", key)
		}
	}
	if !h.hasAddress(netip.MustParseAddr("127.8.9.10")) || h.hasAddress(netip.MustParseAddr("192.0.2.1")) {
		t.Errorf("addresses: %v", h.Addresses)
	}
}

func TestEndpointsAreAskedAsMqedgeWould(t *testing.T) {
	resolver := net.DefaultResolver // The host's name server may be slow, or may answer for any name.
	defer func() { net.DefaultResolver = resolver }()
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("there is no name server")
	}}
	closed := testport.Reserve(t)
	open := listen(t, "tcp4", "127.0.0.1:0")
	accepted := make(chan struct{})
	go func() {
		defer close(accepted)
		for {
			c, err := open.Accept()
			if err != nil {
				return
			}
			defer c.Close()
		}
	}()
	c := parse(t, `
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: mqtt}
  tcp: {bind: "127.0.0.1:0", upstream: tcp, protocol: tcp}
upstreams:
  mqtt: {endpoints: [{address: "`+closed+`"}, {address: "does-not-exist.invalid:1883"}]}
  tcp: {endpoints: [{address: "`+open.Addr().String()+`"}]}
`)
	h := new(Host)
	Ask(t.Context(), h, Options{Config: c})
	open.Close()
	<-accepted
	if err := h.Endpoints["upstreams.mqtt.endpoints[0].address"]; !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed port: %v", err)
	}
	if err, asked := h.Endpoints["upstreams.tcp.endpoints[0].address"]; err != nil || !asked {
		t.Errorf("an open port: %v", err)
	}
	report := Examine(c, h).Text(0)
	for _, part := range []string{"upstream mqtt: none of its endpoints can be used", closed + "  connection refused", "does-not-exist.invalid:1883  the name cannot be resolved"} {
		if !strings.Contains(report, part) {
			t.Errorf("%q is not in\n%s", part, report)
		}
	}
}

func TestUpstreamsThatShareAnEndpointAskItAsDifferentClients(t *testing.T) {
	broker := listen(t, "tcp4", "127.0.0.1:0")
	served := make(chan string, 1)
	go func() {
		var clients []net.Conn
		var hello [2][]byte
		for i := range hello { // both are connected at the same time
			c, err := broker.Accept()
			if err != nil {
				served <- err.Error()
				return
			}
			defer c.Close()
			clients, hello[i] = append(clients, c), make([]byte, 512)
			n, _ := c.Read(hello[i])
			hello[i] = hello[i][:n]
		}
		for _, c := range clients {
			c.Write([]byte{0x20, 3, 0, 0x87, 0}) // MQTT 5 CONNACK: Not authorized, which is an answer
		}
		if bytes.Equal(hello[0], hello[1]) {
			served <- fmt.Sprintf("two clients with the same id: %q", hello[0])
			return
		}
		served <- ""
	}()
	c := parse(t, `
listeners:
  a: {bind: "127.0.0.1:0", upstream: a}
  b: {bind: "127.0.0.1:0", upstream: b}
upstreams:
  a: {endpoints: [{address: "`+broker.Addr().String()+`"}]}
  b: {endpoints: [{address: "`+broker.Addr().String()+`"}]}
`)
	h := new(Host)
	Ask(t.Context(), h, Options{Config: c})
	if problem := <-served; problem != "" {
		t.Fatal(problem)
	}
	for _, key := range []string{"upstreams.a.endpoints[0].address", "upstreams.b.endpoints[0].address"} {
		if err, asked := h.Endpoints[key]; err != nil || !asked {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestAnAnnouncedPortThatAnotherProgramHasIsFound(t *testing.T) {
	t.Parallel()
	testneed.Linux(t, "/proc")
	program := testport.ListenAt(t, fmt.Sprint("127.0.0.1:", testport.ReserveAt(t, "::").Port()))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			c, err := program.Accept()
			if err != nil {
				return
			}
			go func() { // it speaks when spoken to, and not MQTT
				defer c.Close()
				if n, _ := c.Read(make([]byte, 1)); n > 0 {
					io.WriteString(c, "HTTP/1.0 400 Bad Request\r\n\r\n")
				}
			}()
		}
	}()
	port := strings.TrimPrefix(program.Addr().String(), "127.0.0.1:")
	check := func(check string, offline bool) string {
		c := parse(t, `{gossip: {bind: "127.0.0.1:0", announce: [{service: emqx, address: ":`+port+`", check: {type: `+check+`}}]}, admin: {bind: ""}}`)
		// Offline keeps the containers of this host out of the result.
		h := Read(t.Context(), Options{Config: c, Offline: true})
		h.Sysctls = nil // the port of the test may be one for outgoing connections, which is another finding
		if !offline {
			Ask(t.Context(), h, Options{Config: c})
		}
		return strings.Join(strings.Fields(Report{Findings: findings("ports", c, h)}.Text(0)), " ")
	}
	for name, c := range map[string]struct{ got, want string }{
		"a check that it fails": {check("mqtt", false), "uses port " + port + ", and does not pass the health check It listens on 127.0.0.1:" + port},
		"a check that any pass": {check("tcp", false), "clean"},
		"no check":              {check("none", false), "note programs other than EMQX listen on announced ports, and were not checked " + port},
		"offline":               {check("mqtt", true), "and were not checked " + port},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("%s:\ngot  %s\nwant %s", name, c.got, c.want)
		}
	}
	program.Close()
	<-ended
	if got := check("mqtt", false); !strings.Contains(got, "note nothing listens on some announced ports yet") {
		t.Errorf("a port that is free: %s", got)
	}
}

func TestTheProgramThatHasThePortOfAnEndpointIsNamed(t *testing.T) {
	config := parse(t, `{listeners: {a: {bind: "127.0.0.1:0", upstream: b}}, upstreams: {b: {endpoints: [{address: "127.0.0.1:21871"}]}}, admin: {bind: ""}}`)
	for holder, want := range map[int]string{812: "end of file; nginx (pid 812) listens there", 7: "end of file"} {
		h := emqxHost()
		h.Sockets = []Socket{listens("0.0.0.0:21871", holder, "")}
		h.Endpoints = map[string]error{"upstreams.b.endpoints[0].address": errors.New("end of file")}
		found := findings("endpoints", config, h)
		if len(found) != 1 || found[0].Details[0] != "127.0.0.1:21871  "+want {
			t.Errorf("%d: %+v, want %s", holder, found, want)
		}
	}
}

func TestWithoutAnnouncementsOnlyContainersThatNeedThePortOfAnEndpointCount(t *testing.T) {
	local := []endpoint{{port: 21871}, {port: 21872}}
	for at, want := range map[string]bool{"0.0.0.0:21872": true, "0.0.0.0:1883": false} {
		if got := needsOneOf(onHost("emqx1", port("0.0.0.0:4371", nodeNameVar), port(at, tcpBind)), local); got != want {
			t.Errorf("%s: %v", at, got)
		}
	}
}
