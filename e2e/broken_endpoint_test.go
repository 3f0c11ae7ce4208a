package e2e

import (
	"bufio"
	"fmt"
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestAnEndpointThatNeverAnswersOnlyDelaysClients(t *testing.T) {
	t.Parallel()
	hole, alive := testport.BlackHole(t), startFake(t, acknowledge)
	e := balanced(t, fmt.Sprintf(`{connect_timeout: 1h, health: {passive: {max_fails: 1, fail_timeout: 60s}}, endpoints: [{address: %q, weight: 100}, {address: %q}]}`,
		hole, alive.address()))
	crowd(t, e, 1) // The client leaves the silent endpoint without waiting for the timeout.
	eventually(t, func() string {
		if got := e.endpoint("emqx", hole); !got.Ejected || !containsAll(got.Reason, []string{"no answer"}) {
			return fmt.Sprintf("the endpoint that never answers: %+v", got)
		}
		return ""
	})
	crowd(t, e, 5)
	if got := e.endpoint("emqx", hole); got.Connects != 1 {
		t.Errorf("it was tried %d times, want once", got.Connects)
	}
}

func TestAResetByTheEndpointClosesTheClientConnection(t *testing.T) {
	t.Parallel()
	node := startFake(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		readPacket(r)
		c.Write([]byte{packetConnack, 2, 0, 0})
		readPacket(r) // then reset the connection, as the kernel does for a killed process
		c.(*net.TCPConn).SetLinger(0)
	})
	e := balanced(t, fmt.Sprintf(`{endpoints: %s}`, endpoints(node.address())))
	for i := range 5 {
		id := fmt.Sprintf("client-%d", i)
		d := mustConnect(t, e.addr("mqtt"), nil, id)
		if err := d.ping(); err == nil {
			t.Error("got an answer")
		}
		awaitClosed(t, d)
		must.Succeed(t, d.Close())
		if line := e.awaitAccess("mqtt_client_id", id); line["reason"] != "upstream_reset" || line["status"] != 200.0 {
			t.Errorf("access log: %v", line)
		}
	}
	e.awaitMetric(`mqedge_connections_closed_total{listener="mqtt",reason="upstream_reset"}`, 5)
	e.awaitActive("mqtt", 0)
}

func TestARefusalByTheEndpointReachesTheClientAndIsCounted(t *testing.T) {
	t.Parallel()
	node := startFake(t, func(c net.Conn) {
		readPacket(bufio.NewReader(c))
		c.Write([]byte{packetConnack, 2, 0, 5}) // not authorized
	})
	e := balanced(t, fmt.Sprintf(`{endpoints: %s}`, endpoints(node.address())))
	c := dial(t, e.addr("mqtt"))
	_, err := c.Write(testmqtt.Connect("stranger", 0))
	must.Succeed(t, err)
	kind, body, err := readPacket(bufio.NewReader(c))
	if err != nil || kind != packetConnack || body[1] != 5 {
		t.Errorf("the client received %#x % x, %v", kind, body, err)
	}
	must.Succeed(t, c.Close())
	if line := e.awaitAccess("mqtt_client_id", "stranger"); line["connack_code"] != 5.0 {
		t.Errorf("access log: %v", line)
	}
	e.awaitMetric(`mqedge_mqtt_connacks_total{code="5",listener="mqtt"}`, 1)
}
