package e2e

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// conversationRig is a broker, and an edge that runs the file that init has written for it.
type conversationRig struct {
	standIns      []*broker.Node // It is empty with a real broker.
	brokerAddr    string
	proxyProtocol bool // The broker requires a PROXY header.
	edgeAddr      string
	edgeTLS       *tls.Config
}

// startConversationRig gives the session expiry to init and to the stand-in. With 0, the stand-in has one that init could not guess.
func startConversationRig(t *testing.T, sessionExpiry time.Duration) *conversationRig {
	r := new(conversationRig)
	addresses := []string{*conversationBroker}
	if *conversationBroker == "" {
		addresses = r.startStandIns(t, cmp.Or(sessionExpiry, 7*24*time.Hour))
	}
	flags := []string{"--live-moves"}
	if sessionExpiry > 0 {
		flags = append(flags, "--session-expiry", sessionExpiry.String())
	}
	dir := t.TempDir()
	out, file := runInit(t, dir, append(flags, addresses...)...)
	if file == "" {
		t.Fatal(out)
	}
	r.brokerAddr = addresses[0]
	r.proxyProtocol = strings.Contains(file, "send_proxy: v2")

	e := newEdge(t, file)
	for _, name := range []string{"cert.pem", "key.pem"} {
		must.Succeed(t, os.Rename(dir+"/"+name, e.path(name)))
	}
	e.launch()
	e.awaitReady()
	e.awaitReadyz()
	r.edgeAddr = e.addr("mqtts")
	r.edgeTLS = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	r.edgeTLS.RootCAs.AppendCertsFromPEM(must.Value(os.ReadFile(e.path("cert.pem")))(t))
	return r
}

func (r *conversationRig) startStandIns(t *testing.T, sessionExpiry time.Duration) (addresses []string) {
	cluster := broker.NewCluster()
	for range 3 {
		_, n := startStandIn(t, cluster, broker.Options{Addr: "127.0.0.2:0", SessionExpiry: sessionExpiry})
		r.standIns = append(r.standIns, n)
		addresses = append(addresses, n.Addr())
	}
	return addresses
}

func (r *conversationRig) hasRealBroker() bool { return len(r.standIns) == 0 }

func (r *conversationRig) dialBroker(t testing.TB) net.Conn {
	if r.proxyProtocol {
		return dialNode(t, liveNode{tcp: r.brokerAddr})
	}
	return dial(t, r.brokerAddr)
}

func (r *conversationRig) dialEdge(t testing.TB) net.Conn { return dialTLS(t, r.edgeAddr, r.edgeTLS) }

// sessionExpiry returns how long the session of a connected client would last. Only the stand-in reveals that.
func (r *conversationRig) sessionExpiry(id string) string {
	for _, n := range r.standIns {
		for _, c := range n.Clients() {
			if c.ID == id {
				return c.SessionExpiry.String()
			}
		}
	}
	return "unknown"
}
