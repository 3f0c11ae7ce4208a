package proxy

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/served"
)

func TestArrivalsSayWhetherTheSessionWasFound(t *testing.T) {
	t.Parallel()
	minute, none, none5 := []byte{0x11, 0, 0, 0, 60}, connackOf(4, 0), connackOf(5, 0)
	for name, c := range map[string]struct {
		login   testmqtt.Login
		connack []byte
		found   served.Session
		expiry  time.Duration
	}{
		"3.1.1 present":    {testmqtt.Login{Level: 4, Persistent: true}, []byte{0x20, 2, 1, 0}, served.Resumed, 0},
		"3.1.1 missing":    {testmqtt.Login{Level: 4, Persistent: true}, none, served.Missing, 0},
		"3.1.1 clean":      {testmqtt.Login{Level: 4}, none, served.Untold, 0},
		"3.1":              {testmqtt.Login{Level: 3, Persistent: true}, none, served.Untold, 0},
		"5 missing":        {testmqtt.Login{Level: 5, Persistent: true, Properties: minute}, none5, served.Missing, time.Minute},
		"5 clean start":    {testmqtt.Login{Level: 5, Properties: minute}, none5, served.Untold, time.Minute},
		"5 without expiry": {testmqtt.Login{Level: 5, Persistent: true}, none5, served.Untold, 0},
		"5 long expiry":    {testmqtt.Login{Level: 5, Properties: []byte{0x11, 0, 1, 0, 2}}, none5, served.Untold, 0},
		"5 overridden":     {testmqtt.Login{Level: 5, Properties: minute}, []byte{0x20, 8, 0, 0, 5, 0x11, 0, 0, 0, 2}, served.Untold, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			s := settings(MQTT)
			reported := arrivals(s)
			r := newRig(t, s, newEndpoint(t, answers(c.connack)).addr)
			c.login.ClientID = "device"
			send(t, r.dial(t), c.login.Packet())
			if found, expiry := nextArrival(t, reported).Session, r.open(t, 1)[0].Info().Expiry; found != c.found || expiry != c.expiry {
				t.Errorf("got %v with expiry %v, want %v with %v", found, expiry, c.found, c.expiry)
			}
		})
	}
}
