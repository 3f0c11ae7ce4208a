package certs

import (
	"crypto/tls"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAnAwaitedCertificateIsUsedAsSoonAsItExists(t *testing.T) {
	authority, files := testcert.NewCA(t), newFolder(t)
	file := files.file("both.pem")
	store := open(t, Options{Certificates: []KeyPair{{CertFile: file, KeyFile: file, Awaited: true}}}, nil)
	store.pollInterval = 5 * time.Millisecond
	defer start(t, store)()
	as := client(t, authority, KeyPair{})
	c := connect(t, store.ServerConfig(), as)
	if !errors.Is(c.serverErr, ErrNoCertificate) || c.clientErr == nil || !strings.Contains(c.clientErr.Error(), "internal error") {
		t.Errorf("without a certificate: server %v, client %v", c.serverErr, c.clientErr)
	}
	pair := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	files.put("both.pem", slices.Concat(pair.KeyPEM, pair.CertPEM))
	testwait.Until(t, "the certificate is in use", func() bool { return connect(t, store.ServerConfig(), as).serverErr == nil })

	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "its absence is noticed", func() bool { return store.Status().Error != "" })
	connect(t, store.ServerConfig(), as).ok(t)
}

func TestAnAuthorityGetsTheAnswerToItsChallenge(t *testing.T) {
	authority := testcert.NewCA(t)
	answer := pairOf(t, issue(t, authority, ca.Leaf{DNSNames: []string{"mqtt.example.com"}}))
	files := newFolder(t)
	store := open(t, Options{
		Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:   Require, ClientCAFile: files.put("ca.pem", authority.PEM()), ALPN: []string{"mqtt"}, // the CA has no certificate
		Challenge: func(name string) *tls.Certificate {
			if name == "mqtt.example.com" {
				return &answer
			}
			return nil
		},
	}, nil)
	eachVersion(t, func(t *testing.T, version uint16) {
		as := client(t, authority, KeyPair{})
		as.NextProtos, as.MaxVersion, as.ServerName = []string{ChallengeProtocol}, version, "mqtt.example.com"
		if c := connect(t, store.ServerConfig(), as).ok(t); c.client.ConnectionState().NegotiatedProtocol != ChallengeProtocol {
			t.Errorf("%+v", c.client.ConnectionState())
		}
		as.ServerName = "edge.example"
		if c := connect(t, store.ServerConfig(), as); !errors.Is(c.serverErr, ErrNoAnswer) {
			t.Errorf("without a challenge: %v", c.serverErr)
		}
	})
}
