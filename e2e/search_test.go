package e2e

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestSearchesFindClientsAndAdmitWhatTheyCannotKnow(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
  opaque: {bind: 127.0.0.1:0, protocol: tcp, upstream: emqx}
  closed: {bind: 127.0.0.1:0, upstream: emqx, deny: [127.0.0.1]}
upstreams: {emqx: {endpoints: %s}}
`, endpoints(node.address())))
	withUser := []byte("\x10\x16\x00\x04MQTT\x04\x82\x00\x00\x00\x05dev-1\x00\x03ann")
	for _, client := range []struct {
		listener string
		connect  []byte
	}{{"mqtt", withUser}, {"mqtt", testmqtt.Connect("gateway", 0)}, {"opaque", testmqtt.Connect("hidden", 0)}} {
		c := dial(t, e.addr(client.listener))
		c.Write(client.connect)
		if _, _, err := readPacket(bufio.NewReader(c)); err != nil {
			t.Fatal(err)
		}
	}
	dial(t, e.addr("closed"))
	e.awaitAccess("reason", "denied")

	const unchecked = "1 connection without a known client id"
	for _, c := range []struct{ command, want, unwanted string }{
		{"connections --username ann", "dev-1", "gateway"},
		{"connections --client-id-prefix gate", "gateway", "dev-1"},
		{"connections --address 127.0.0.0/8", "3 connections", unchecked},
		{"connections --address 127.0.0.2", "no connections", unchecked},
		{"connections --username bob", unchecked, "dev-1"},
		{"connections --username bob --json", `"unidentified": 1`, "dev-1"},
		{"connections --username bob --listener mqtt", "no connections", "CONNECT"},
		{"connections --client-id hidden", unchecked, "dev-1"},
		{"kick hidden", unchecked, "kicked"},
		{"refused --client-id dev-8", "1 refusal without a client id", "no clients were refused"},
		{"refused --client-id dev-8 --address 10.0.0.1", "none of the refusals", "without a client id"},
	} {
		out, errs, _ := run(t, append(strings.Fields(c.command), "--admin", e.admin)...)
		if said := out + errs; !strings.Contains(said, c.want) || strings.Contains(said, c.unwanted) {
			t.Errorf("mqedge %s should say %q and not %q:\n%s", c.command, c.want, c.unwanted, said)
		}
	}
}
