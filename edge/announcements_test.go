package edge

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestChecksOfAnnouncedAndOfUsedEndpointsHaveDifferentClientIDs(t *testing.T) {
	broker, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	hello := make(chan []byte, 16)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := broker.Accept()
			if err != nil {
				return
			}
			defer c.Close() // both are connected at the same time
			packet := make([]byte, 512)
			if n, _ := c.Read(packet); n > 0 && packet[0] == 0x10 { // not with a PROXY header
				select {
				case hello <- packet[:n]:
				default:
				}
			}
		}
	}()
	const check = "{type: mqtt, interval: 1h, timeout: 1m}"
	text, _, _ := strings.Cut(oneListener, "upstreams:")
	h := startEdge(t, fmt.Sprintf(text+`upstreams:
  back: {health: {active: %s}, endpoints: [{address: %q}]}
gossip: {bind: "127.0.0.1:0", announce: [{service: back, address: %[2]q, check: %[1]s}]}
`, check, broker.Addr()), Options{})
	t.Cleanup(func() {
		broker.Close()
		<-done
	})
	h.readiness.markAsked() // The first regular check of the upstream may be a whole interval away.
	var packets [2][]byte
	for i := range packets {
		select {
		case packets[i] = <-hello:
		case <-time.After(testwait.Patience):
			t.Fatalf("%d of 2 checks came", i)
		}
	}
	if bytes.Equal(packets[0], packets[1]) {
		t.Errorf("a broker disconnects the first of two clients with one id: %q", packets[0])
	}
}

func TestAReplacedMemberKeepsItsAnnouncements(t *testing.T) {
	h := startEdge(t, oneListener+`gossip:
  bind: "127.0.0.1:0"
  label: one
  announce: [{service: back, address: "ECHO", check: {type: tcp, interval: 1h}}]
`, Options{})
	state := func() string { return h.status().Announcements().Announcements[0].State }
	testwait.Until(t, "the announcement is up", func() bool { return state() == "up" })
	before := h.current.Load().gossip.node
	if err := h.rewrite("label: one", "label: two"); err != nil {
		t.Fatal(err)
	}
	if got := state(); got != "up" {
		t.Errorf("it is %s until the next check", got)
	}
	node := h.current.Load().gossip.node
	if node == before {
		t.Fatal("the member is the same")
	}
	testwait.Until(t, "the other member has the endpoint", func() bool { return len(node.Endpoints("back")) == 1 })
}

func TestACheckOfAnotherPortUsesTheSameHost(t *testing.T) {
	for address, want := range map[string]string{":1883": ":8081", "10.0.0.5:1883": "10.0.0.5:8081", "[fd00::5]:1883": "[fd00::5]:8081"} {
		c := configs.DefaultAnnouncement()
		c.Address = address
		if got := announcedEndpoint(c).Check.Addr; got != "" {
			t.Errorf("%s without a port: asks at %s", address, got)
		}
		c.Check.Port = 8081
		if got := announcedEndpoint(c).Check.Addr; got != want {
			t.Errorf("%s: asks at %s, want %s", address, got, want)
		}
	}
}
