package proxy

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func TestAGoodbyeIsTheClientsDoingEvenIfTheBrokerClosesFirst(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, func(c *net.TCPConn) {
		mqtt.ReadConnect(c, nil, 1<<16)
		c.Write(connack)
		io.ReadFull(c, make([]byte, 2))
		c.Close()
	})
	s := settings(MQTT)
	s.Devices = new(device.History)
	r := newRig(t, s, e.addr)
	client := r.dial(t)
	send(t, client, testmqtt.Connect("dev-7", 60))
	receive(t, client, len(connack))
	send(t, client, []byte{mqtt.DisconnectType, 0})
	receiveEnd(t, client)
	client.Close()
	if got := r.wantClosed(t, "upstream_closed").DisconnectBy; got != "client" {
		t.Errorf("disconnect_by = %q, want client", got)
	}
	if got := s.Devices.Report("dev-7", nil, time.Time{}).Events; len(got) != 1 || got[0].EndedBy != "client" {
		t.Errorf("history = %+v, want one end by the client", got)
	}
}
