package access

import (
	"testing"

	"github.com/mqedge/mqedge/proxy/proxyheader"
)

func TestAPeerIsTheSameAfterAHandover(t *testing.T) {
	offloaded, passedThrough := NewPeer(socket(balancer)), NewPeer(socket(outsider))
	described := peerAt(outsider, "device").connInfo.TLS
	offloaded.UseHeader(proxyheader.Header{Source: socket(outsider).Peer(), Destination: socket("").Local(), TLS: described}, false)
	passedThrough.UseServerName("edge.example")
	for name, peer := range map[string]*Peer{"TLS ends here": peerAt(outsider, "device"), "offloaded": &offloaded, "passed through": &passedThrough} {
		peer.Detach()
		restored := peer.Save().Restore()
		if restored != *peer || restored.Offloaded() != (peer == &offloaded) {
			t.Errorf("%s: %+v has become %+v", name, *peer, restored)
		}
	}
}
