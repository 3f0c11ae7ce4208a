package edge

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// syslogServer returns the address of a TCP server, and a function that returns its next message.
func syslogServer(t *testing.T) (addr string, next func() string) {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	var in *bufio.Reader
	return ln.Addr().String(), func() string {
		if in == nil {
			ln.SetDeadline(time.Now().Add(20 * time.Second))
			c, err := ln.Accept()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			c.SetDeadline(time.Now().Add(20 * time.Second))
			in = bufio.NewReader(c)
		}
		var size int
		if _, err := fmt.Fscanf(in, "%d", &size); err != nil {
			t.Fatal(err)
		}
		message := make([]byte, 1+size)
		if _, err := io.ReadFull(in, message); err != nil {
			t.Fatal(err)
		}
		return string(message[1:])
	}
}

func TestBothLogsSendBoundedAndValidJSONToSyslog(t *testing.T) {
	process, nextOfProcess := syslogServer(t)
	access, nextOfAccess := syslogServer(t)
	h := startEdge(t, fmt.Sprintf(`
admin: {bind: ""}
log: {format: json, syslog: {address: "tcp://%s"}}
access_log: {syslog: {address: "tcp://%s"}}
listeners: {a: {bind: 127.0.0.1:0, routes: [{username: "*", refuse: true}], upstream: echo}}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
`, process, access), Options{})
	name := strings.Repeat("\x01\u009b\u202e", 5000)
	h.Log().With("username", name).Info("marked", "error", fmt.Errorf("%s", name), "reason", "no_route")

	c, err := net.Dial("tcp", h.Addresses("a")[0].String())
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(20 * time.Second))
	c.Write(testmqtt.Login{Level: 4, ClientID: "marked", Username: name}.Packet())
	c.Read(make([]byte, 4))
	c.Close()

	for log, next := range map[string]func() string{"process": nextOfProcess, "access": nextOfAccess} {
		message := next()
		for !strings.Contains(message, "marked") {
			message = next()
		}
		var fields struct{ Reason string }
		_, text, _ := strings.Cut(message, " "+log+" - ")
		if err := json.Unmarshal([]byte(text), &fields); err != nil || fields.Reason != "no_route" || len(message) > 8096 {
			t.Errorf("%s: %d bytes, reason %q, %v", log, len(message), fields.Reason, err)
		}
		if strings.ContainsAny(message, "\x01\u009b\u202e") {
			t.Errorf("%s: the message has control characters", log)
		}
	}
}
