package load_test

import (
	"testing"

	"github.com/mqedge/mqedge/bench/load"
)

func TestASleeperPublishesOnceAndResumesOnlyIfRequested(t *testing.T) {
	for _, tls12 := range []bool{false, true} {
		s := listen(t)
		addr, root := terminate(t, s.Addrs()[0])
		opts := load.Options{Addr: addr, CA: root, ServerName: "soak.test", TLS12: tls12, Nagle: true, FirstPublish: 200}
		var sleeper load.Sleeper
		for i, resume := range []bool{false, true, true, false} {
			r, err := sleeper.Wake(t.Context(), load.WakeOptions{Options: opts, Resume: resume})
			if err != nil || r.Resumed != resume || r.Login <= 0 {
				t.Errorf("TLS 1.2 %v, connection %d: %+v, %v", tls12, i, r, err)
			}
		}
		if got := s.Stats(); got.Connections != 4 || got.Publishes != 4 || got.Malformed != 0 {
			t.Errorf("the sink saw %+v", got)
		}
	}
}
