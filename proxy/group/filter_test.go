package group

import (
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEachParameterSelectsByItsField(t *testing.T) {
	c := &Client{
		ClientID: "acme-7\xff", Username: "acme", MQTTVersion: "5", Address: netip.MustParseAddr("10.0.0.7"), Identity: "cn",
		TLSVersion: "1.2", TLSCipher: "AES_128_CBC", Listener: "mqtts", Protocol: "mqtt", Upstream: "emqx",
		Endpoint: "[2001:db8::1]:1883", EndpointName: "tls-2", Node: "node2",
	}
	for matching, other := range map[string]string{
		"client_id=acme-7%FF": "acme-*", "client_id_prefix=acme-": "cme", "username=acme": "acm", "mqtt_version=5": "3.1",
		"address=10.0.0.0/24": "10.0.1.0/24", "identity=cn": "c", "tls_version=1.2": "none", "tls_cipher=cbc": "gcm",
		"listener=mqtts": "mqtt", "protocol=mqtt": "tcp", "upstream=emqx": "next",
		"endpoint=[2001:db8::1]:1883": "[2001:db8::1]:1", "endpoint=2001:db8:0::1": "2001:db8::2", "endpoint=tls-2": "tls", "endpoint=node2": "node",
	} {
		parse := func(query string) Filter { return must.Value(ParseStrictly(must.Value(url.ParseQuery(query))(t)))(t) }
		name, _, _ := strings.Cut(matching, "=")
		yes, no := parse(matching), parse(name+"="+other)
		if !yes.Matches(c) || no.Matches(c) || yes.Matches(&Client{}) {
			t.Errorf("%s: %t; %s: %t; the zero client: %t", matching, yes.Matches(c), other, no.Matches(c), yes.Matches(&Client{}))
		}
		if again := parse(yes.Query().Encode()); again != yes {
			t.Errorf("%+v became %+v", yes, again)
		}
	}
}

func TestAStrictFilterIgnoresNoParameter(t *testing.T) {
	for query, want := range map[string]string{
		"listener=a&usernme=b": `no parameter "usernme"`, "listener=a&username=": "username is empty", "username=a&username=b": "repeated",
		"tls_version=1": "there are none, 1.0", "address=dev-7": "not an IP address",
	} {
		if _, err := ParseStrictly(must.Value(url.ParseQuery(query))(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestAnAddressOrANetworkIsReadInEveryUsualForm(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.7": "10.0.0.7/32", "10.0.0.7:1883": "10.0.0.7/32", "10.0.0.7/24": "10.0.0.0/24", "::ffff:10.0.0.7/120": "10.0.0.0/24",
		"[fe80::1%eth0]:1": "fe80::1/128", "2001:db8::/32": "2001:db8::/32",
	} {
		if got, err := ParseNetwork(text); err != nil || got.String() != want {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}
