package reach

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

const earlierClient, thisClient balancer.Key = 1, 2

// bringToBrink leaves each endpoint one refused client short of its ejection, which then shows whether it was blamed.
func bringToBrink(t *testing.T, pool *balancer.Pool) {
	pool.Configure(balancer.Options{MaxFails: 2, FailTimeout: time.Hour, MaxEjected: 100})
	for _, m := range pool.Members() {
		lease, err := pool.Take(m.ID)
		must.Succeed(t, err)
		lease.RefusedTo(earlierClient, errConnackTimeout)
	}
}

// Otherwise a few faulty devices could eject every node.
func TestAnEndpointIsEjectedOnlyIfAnotherAcceptsItsClient(t *testing.T) {
	notConnack := []byte{0xd0, 0}
	for name, c := range map[string]struct {
		first, second []byte
		ejected       bool
	}{
		"the next accepts":                  {unavailable, accepted, true},
		"the next is unavailable too":       {unavailable, unavailable, false},
		"the next refuses the password":     {unavailable, []byte{0x20, 2, 0, 4}, false},
		"the next sends no CONNACK":         {unavailable, notConnack, false},
		"no CONNACK, and the next accepts":  {notConnack, accepted, true},
		"no CONNACK, nor one from the next": {notConnack, notConnack, false},
	} {
		t.Run(name, func(t *testing.T) {
			l, pool, _ := newLogin(t, c.first, c.second)
			l.ClientKey = thisClient
			bringToBrink(t, pool)
			if c.ejected { // On a slow host the first response may be late. Then it counts only if the next endpoint has served somebody meanwhile.
				l.Upstream = busy{l.Upstream}
			}
			runAndClose(l)
			first, second := pool.Members()[0].ID, pool.Members()[1].ID
			if ejected := !pool.InUse(first); ejected != c.ejected {
				t.Errorf("the first endpoint is ejected: %t, want %t", ejected, c.ejected)
			}
			if !pool.InUse(second) {
				t.Error("the second endpoint is ejected")
			}
		})
	}
}

// busy reports that each endpoint after the first has just served another client.
type busy struct{ balancer.Picker }

func (p busy) Pick(info balancer.PickInfo) (balancer.Lease, error) {
	lease, err := p.Picker.Pick(info)
	if err == nil && len(info.Avoid) > 0 {
		lease.Answered(time.Millisecond)
	}
	return lease, err
}

// A response that is too large to be parsed may be a refusal.
func TestAResponseThatIsNotParsedBlamesNoEarlierEndpoint(t *testing.T) {
	reasonString := append([]byte{0x1f}, testmqtt.String(string(make([]byte, 120)))...)
	large := testmqtt.Packet(0x20, []byte{0, 0x87, byte(len(reasonString))}, reasonString)
	l, pool, _ := newLogin(t, connack5(mqtt.ServerUnavailable), large)
	l.Level = mqtt.Level5
	l.ClientKey = thisClient
	bringToBrink(t, pool)
	r, err := runAndClose(l)
	must.Succeed(t, err)
	if r.Complete {
		t.Fatal("the response was parsed")
	}
	if !pool.InUse(pool.Members()[0].ID) {
		t.Error("the first endpoint is ejected")
	}
}

func TestAnEndpointIsNotEjectedForARefusalWhileItsClusterStalled(t *testing.T) {
	pool := balancer.New("emqx", balancer.Options{})
	pool.Update([]balancer.Endpoint{{Addr: "refuses"}, {Addr: "accepts"}})
	bringToBrink(t, pool)
	id := pool.Members()[0].ID
	lease, err := pool.Take(id)
	must.Succeed(t, err)
	s := suspect{lease: lease, client: thisClient, err: &Declined{Level: mqtt.Level311, Code: 3}, clusterStalled: true}
	s.settle(true)
	if !pool.InUse(id) {
		t.Error("the endpoint is ejected")
	}
}
