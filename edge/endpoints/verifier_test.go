package endpoints

import (
	"crypto/tls"
	"testing"

	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestAnEjectedEndpointWithTLSIsProbedOverTLSAlsoForTCP(t *testing.T) {
	secure := func(string) *tls.Config { return nil }
	if p := (VerifierSettings{Protocol: proxy.TCP, Dialer: dial.Dialer{TLS: secure}}).prober().(probe.TCP); p.Dialer.TLS == nil {
		t.Error("it would be back although its certificate is not trusted")
	}
	if p := (VerifierSettings{Protocol: proxy.TCP}).prober().(probe.TCP); p.Dialer.TLS != nil {
		t.Error("TLS without a tls section")
	}
}
