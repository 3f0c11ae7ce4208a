package broker

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAClientOfMQTT31IsToldThatItsSessionIsPresent(t *testing.T) {
	n := start(t, NewCluster(), EMQX58)
	connect(t, n, "device", kind{level: 3}).disconnect()
	if !connect(t, n, "device", kind{level: 3}).connack.SessionPresent {
		t.Error("the session is not present")
	}
}

func TestTheSessionExpiryOfANodeAppliesOnlyBeforeMQTT5(t *testing.T) {
	n := must.Value(Start(Options{ProxyProtocol: true, SessionExpiry: time.Hour}))(t)
	t.Cleanup(n.Close)
	for k, want := range map[kind]time.Duration{{level: 4}: time.Hour, {level: 4, clean: true}: 0, {level: 5, expiry: 60}: time.Minute} {
		connect(t, n, "device", k)
		if got := n.Clients()[0].SessionExpiry; got != want {
			t.Errorf("%+v: the session lasts %v, want %v", k, got, want)
		}
	}
}
