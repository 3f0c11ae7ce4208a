package edge

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/admit"
)

func TestDefaultQueuesDoNotSpendTheRateOnDevicesThatGiveUp(t *testing.T) {
	for _, c := range []struct{ connects, handshakes, allowed int }{{4, 0, 4}, {0, 4, 4}, {4, 4, 4}, {5, 4, 4}, {8, 4, 4}, {4, 8, 4}} {
		l := configs.Listener{
			ConnectRate: configs.Rate{PerSecond: c.connects},
			TLS:         &configs.TLS{FullHandshakes: configs.Rate{PerSecond: c.handshakes}},
		}
		for patience := 3 * time.Second; patience <= 30*time.Second; patience += time.Second {
			s := storm{patience: patience, random: rand.New(rand.NewPCG(1, 0)), now: time.Unix(1e9, 0)}
			connects, handshakes := l.Rates()
			s.gates[0].Configure(limit(connects), s.now)
			s.gates[1].Configure(limit(handshakes), s.now)
			s.run(300, 45*time.Second)
			if want := c.allowed * 45 * 95 / 100; s.served < want {
				t.Errorf("%+v: %d devices that wait %v are back, want at least %d", c, s.served, patience, want)
			}
		}
	}
}

// storm is a fleet that passes the gates of connect_rate and full_handshakes, and then logs in.
type storm struct {
	gates    [2]admit.Gate[*stormDevice]
	patience time.Duration
	random   *rand.Rand
	now      time.Time
	served   int
}

type stormDevice struct {
	began   time.Time // The start of its current or next attempt.
	gate    int
	waiting *admit.Entry[*stormDevice]
	served  bool
}

func (s *storm) run(devices int, length time.Duration) {
	fleet := make([]stormDevice, devices)
	for end := s.now.Add(length); s.now.Before(end); s.now = s.now.Add(50 * time.Millisecond) {
		for i := range s.gates {
			for _, admitted := range s.gates[i].Admit(s.now, nil) {
				s.enter(admitted.Value, i+1)
			}
		}
		for i := range fleet {
			s.step(&fleet[i])
		}
	}
}

func (s *storm) step(d *stormDevice) {
	switch {
	case d.served, s.now.Before(d.began):
	case d.waiting == nil:
		d.began = s.now
		s.enter(d, 0)
	case d.waiting.Outcome() == admit.Refused, s.now.Sub(d.began) > s.patience:
		s.gates[d.gate].Cancel(d.waiting)
		s.tryLater(d)
	}
}

// enter takes a device through the gates from this one on, until it has to wait.
func (s *storm) enter(d *stormDevice, first int) {
	const loginTime = 500 * time.Millisecond
	for d.gate = first; d.gate < len(s.gates); d.gate++ {
		if gate := &s.gates[d.gate]; !gate.Pass(s.now) {
			d.waiting = &admit.Entry[*stormDevice]{Value: d}
			gate.Enter(d.waiting, netip.IPv6Loopback(), s.now)
			return
		}
	}
	if s.now.Sub(d.began)+loginTime > s.patience {
		s.tryLater(d)
		return
	}
	d.served = true
	s.served++
}

func (s *storm) tryLater(d *stormDevice) {
	pause := time.Duration(2000+s.random.IntN(4000)) * time.Millisecond
	*d = stormDevice{began: s.now.Add(pause)}
}
