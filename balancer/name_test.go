package balancer_test

import (
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func TestALeaseHasTheLatestNameOfItsEndpoint(t *testing.T) {
	p := newPool(balancer.Options{}, []balancer.Endpoint{{Addr: "10.0.0.12:1883", Name: "node2"}})
	l, err := p.Pick(balancer.PickInfo{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Done(balancer.Served)
	p.Update([]balancer.Endpoint{{Addr: "10.0.0.12:1883", Name: "second"}})
	if got := p.Status().Endpoints[0].Name; got != "second" || l.Name() != "second" {
		t.Errorf("after the name has changed: %q in the status, %q of a connection", got, l.Name())
	}
	p.Update(nil)
	if l.Name() != "second" {
		t.Error("a connection does not know the name of an endpoint that has left")
	}
}

func TestHostsAreComparedAsAddressesAndAsNames(t *testing.T) {
	for _, c := range []struct {
		addr, host string
		want       bool
	}{
		{"[fd00::1]:1883", "fd00::1", true},
		{"[fd00::1]:1883", "[fd00:0::1]", true},
		{"emqx-2.example.com:1883", "EMQX-2.example.com", true},
		{"emqx-2.example.com:1883", "emqx-2", false},
		{"10.0.0.12:1883", "::ffff:10.0.0.12", true},
		{"10.0.0.12:1883", "10.0.0.12:1883", false},
		{":1883", "", false},
	} {
		if balancer.IsOnHost(c.addr, c.host) != c.want {
			t.Errorf("%s on host %s is not %v", c.addr, c.host, c.want)
		}
	}
}
