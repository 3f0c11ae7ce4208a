package proxy

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"net/netip"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
)

func TestAllThatIsKnownOfAConnectionIsHandedOver(t *testing.T) {
	at := netip.MustParseAddrPort
	set := ports.New()
	set.Configure([]netip.Addr{netip.MustParseAddr("10.0.0.2")}, 1)
	use, err := set.Take(at("10.0.0.9:1883"), time.Now())
	must.Succeed(t, err)
	pool := newPool("10.0.0.9:1883")
	l := NewListener("test", carrier, nil, quiet, settings(MQTT))
	lease := pool.AdoptConnection("10.0.0.9:1883", "", "")
	defer lease.Done(balancer.Served)
	c := &conn{
		listener: l, id: 7, acceptOffset: -time.Hour, moveObstacle: takeover.TopicAliases, matchedPercentRoute: true, setupBytesIn: 10, setupBytesOut: 11,
		client: client{
			connect: packConnect(mqtt.Connect{Level: 5, CleanStart: true, SessionExpiry: 60, KeepAlive: 60, ClientID: "\xff", Username: "ann"}),
			extra: &clientExtra{
				proxyHeaderAddr: at("192.0.2.1:1"),
				reported:        &reportedClient{client: at("192.0.2.2:2"), commonName: "device", serverName: "edge.test"},
				zone:            new("eth0"),
				details:         &accesslog.Details{Local: at("10.0.0.1:8883"), Subject: "CN=device", NotAfter: time.Unix(1<<31, 0).UTC()},
				tls:             tlsInfo{version: 0x303, cipher: 0xc02f, verified: true, serverName: "edge.test", alpn: "mqtt", clientCN: "balancer"},
				request:         &routedRequest{"edge.test", "/mqtt"},
				chains:          (&certs.SavedChains{Serial: []byte("serial"), Issuer: []byte("issuer")}).Restore(),
			},
			peerIP: netip.MustParseAddr("fe80::1").As16(), peerPort: 3,
			keepAlive: 30, connackCode: 3, tlsVersion: tlsVersionNamed("TLSv1.1"), protocolIndex: protocolIndexOf(MQTT),
		},
		endpoint: linkTo(&reach.Endpoint{Lease: lease, Source: use, ConnectTime: 8 * time.Microsecond, Sent: 9},
			[]accesslog.Attempt{{Addr: "10.0.0.8:1883", ConnectTime: time.Second, Failed: true}}),
	}
	c.client.connect.flags |= assignedID | isRemote
	x := c.client.extra
	for name, v := range map[string]reflect.Value{
		"client": reflect.ValueOf(c.client), "connect": reflect.ValueOf(c.client.connect), "extra": reflect.ValueOf(*x),
		"reported": reflect.ValueOf(*x.reported), "tls": reflect.ValueOf(x.tls),
		"endpoint": reflect.ValueOf(c.endpoint), "endpoint.extra": reflect.ValueOf(*c.endpoint.extra),
	} {
		for i := range v.NumField() {
			preventsHandover := v.Type().Field(i).Name == "stdRecords"
			if v.Field(i).IsZero() && !preventsHandover {
				t.Errorf("%s.%s has no value, so nobody knows whether it moves", name, v.Type().Field(i).Name)
			}
		}
	}

	began := time.Now()
	var wire bytes.Buffer
	must.Succeed(t, gob.NewEncoder(&wire).Encode(c.save(&relay.Detached{Follow: new(mqtt.Follower)})))
	var m SavedConn
	must.Succeed(t, gob.NewDecoder(&wire).Decode(&m))
	if m.Listener != "test" || m.Upstream != "test" || m.Endpoint != "10.0.0.9:1883" || m.Source != use.Source() || m.SourceEndpoint != use.Endpoint() {
		t.Errorf("got %+v", m)
	}
	got := m.restore(l, lease, use)
	if !reflect.DeepEqual(got.client, c.client) {
		t.Errorf("got %+v with %+v, want %+v with %+v", got.client, got.client.extra, c.client, x)
	}
	if !reflect.DeepEqual(got.endpoint, c.endpoint) {
		t.Errorf("got %+v, want %+v", got.endpoint, c.endpoint)
	}
	if d := (got.acceptOffset - c.acceptOffset).Abs(); d > time.Since(began) { // The clock is read twice during the handover.
		t.Errorf("it is %v older or younger", d)
	}
	of := func(c *conn) [5]any {
		return [5]any{c.id, c.moveObstacle, c.matchedPercentRoute, c.setupBytesIn, c.setupBytesOut}
	}
	if of(got) != of(c) {
		t.Errorf("got %v, want %v", of(got), of(c))
	}
	if _, ok := m.follower(c).(*mqtt.Follower); !ok {
		t.Errorf("its follower is %T", m.follower(c))
	}
}

func TestAdoptedConnectionsShareWhatIsKnownOfTheirTLS(t *testing.T) {
	l := NewListener("test", carrier, nil, quiet, settings(MQTT))
	var extras [2]*clientExtra
	for i := range extras {
		m := SavedConn{Protocol: MQTT, TLS: &SavedTLS{Version: 0x304, Cipher: 0x1301, ServerName: "edge.test"}}
		extras[i] = m.restoreClient(&l.sharedTLS).extra
	}
	if extras[0] != extras[1] {
		t.Error("each takes memory of its own")
	}
}

// testdata/saved.gob is an encoded connection, and saved.json is its content. Other versions rely on the names and types of its fields, so
// both files stay as they are when fields are added.
func TestTheFieldsOfASavedConnectionKeepTheirEncoding(t *testing.T) {
	var got, want SavedConn
	sent, err := os.Open("testdata/saved.gob")
	must.Succeed(t, err)
	defer sent.Close()
	must.Succeed(t, gob.NewDecoder(sent).Decode(&got))
	content, err := os.ReadFile("testdata/saved.json")
	must.Succeed(t, err)
	must.Succeed(t, json.Unmarshal(content, &want))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}
