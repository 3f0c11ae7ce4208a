package doctor

import (
	"strings"
	"testing"
)

func TestEndpointsAreAskedFromTheSourceAddresses(t *testing.T) {
	endpoint := listen(t, "tcp4", "127.0.0.1:0")
	c := parse(t, `
listeners: {tcp: {bind: "127.0.0.1:0", upstream: tcp, protocol: tcp}}
upstreams: {tcp: {source_addresses: [127.0.0.7], endpoints: [{address: "`+endpoint.Addr().String()+`"}]}}
`)
	h := new(Host)
	Ask(t.Context(), h, Options{Config: c})
	if err := h.Endpoints["upstreams.tcp.endpoints[0].address"]; err != nil {
		t.Fatal(err)
	}
	asked, err := endpoint.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer asked.Close()
	if from := asked.RemoteAddr().String(); !strings.HasPrefix(from, "127.0.0.7:") {
		t.Errorf("the probe came from %s", from)
	}
}
