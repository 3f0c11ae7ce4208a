package load_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/internal/test/must"
)

const fleetPeriod = 60 * time.Millisecond

func connectFleet(t *testing.T, upstream string, loginTime time.Duration) *load.Fleet {
	t.Helper()
	addr, root := terminate(t, upstream)
	clients := load.Options{Addr: addr, CA: root, ServerName: "soak.test", Conns: 20}
	opts := load.FleetOptions{Options: clients, Period: fleetPeriod, Payload: 10, Reconnects: 6, LoginTime: loginTime}
	fleet, outcome, err := load.ConnectFleet(t.Context(), opts)
	if err != nil || outcome.OK != 20 {
		t.Fatalf("connecting = %+v, %v; want 20 devices", outcome, err)
	}
	t.Cleanup(fleet.Close)
	return fleet
}

func TestAFleetDoesTheSameWorkInAnyTimeOfOnePeriod(t *testing.T) {
	s := listen(t)
	fleet := connectFleet(t, s.Addrs()[0], 0)
	warmUp := must.Value(fleet.Run(t.Context(), fleetPeriod/3))(t)
	r := must.Value(fleet.Run(t.Context(), fleetPeriod))(t)
	if r.Acknowledged != 20 || r.Reconnected != 6 || r.Resumed != 3 || len(r.Failed) > 0 {
		t.Errorf("one period = %+v, want 20 messages and 6 reconnects, 3 of them with a ticket", r)
	}
	if got, want := s.Stats().Connections, 20+warmUp.Reconnected+6; got != want {
		t.Errorf("the sink saw %d connections, want %d", got, want)
	}
}

func TestAReconnectTakesAtLeastTheLoginTime(t *testing.T) {
	const loginTime = 6 * fleetPeriod
	fleet := connectFleet(t, listen(t).Addrs()[0], loginTime)
	began := time.Now()
	r := must.Value(fleet.Run(t.Context(), fleetPeriod))(t)
	if took := time.Since(began); r.Reconnected != 6 || r.Resumed != 3 || took < loginTime {
		t.Errorf("one period = %+v after %v, want 6 reconnects, 3 of them with a ticket, in at least %v", r, took, loginTime)
	}
}

func TestAFleetReportsWhatFails(t *testing.T) {
	s := listen(t)
	fleet := connectFleet(t, s.Addrs()[0], 0)
	s.Close()
	r := must.Value(fleet.Run(t.Context(), fleetPeriod))(t)
	if r.Acknowledged != 0 || r.Reconnected != 0 || len(r.Failed) == 0 {
		t.Errorf("one period without a broker = %+v, want only failures", r)
	}
}
