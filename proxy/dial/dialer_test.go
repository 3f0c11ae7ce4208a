package dial

import (
	"crypto/tls"
	"testing"
)

func TestTheAuthorityNamesTheEndpointAsTheHandshakeDoes(t *testing.T) {
	named := func(string) *tls.Config { return &tls.Config{ServerName: "provider.example.com"} }
	for want, d := range map[string]Dialer{
		"[2001:db8::1]:9000":        {},
		"provider.example.com:9000": {TLS: named},
		"hooks.example.com":         {TLS: named, Authority: "hooks.example.com"},
	} {
		if got := d.AuthorityOf("[2001:db8::1]:9000"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
