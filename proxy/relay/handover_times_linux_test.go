package relay

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestASimulatedHandoverNeitherShortensNorProlongsATime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		options Options
		begin   func(w *handoverWorld) // what ends 10 s later
		want    Reason
		final   string
	}{
		{"idle", Options{Idle: 10 * time.Second}, func(*handoverWorld) {}, IdleTimeout, ""},
		{"linger", Options{Linger: 10 * time.Second}, func(w *handoverWorld) {
			w.peers[upstream].finish()
		}, UpstreamClosed, ""},
		{"graceful close", Options{}, func(w *handoverWorld) {
			w.peers[upstream].header = publish(2, "")[:1] + w.peers[upstream].header[1:]
			w.peers[upstream].write(w.peers[upstream].size) // an exchange that nobody finishes
			for len(w.peers[upstream].out) > 0 || w.peers[client].received < w.peers[upstream].sent {
				w.peers[upstream].flush(1 << 20)
				w.pass(0)
				w.peers[client].read(1 << 20)
			}
			w.told, w.graceful = true, true
			w.pair.CloseGracefully("drained", []byte(bye), 10*time.Second)
		}, "drained", bye},
	} {
		for seed := range uint64(sized(3, 10)) {
			synctest.Test(t, func(t *testing.T) {
				w := newHandoverWorld(t, seed, &coverage{count: make(map[string]int)}, c.options)
				defer w.close()
				w.pass(0)
				c.begin(w)
				for _, p := range w.peers {
					p.flush(1 << 20)
				}
				w.pass(3 * time.Second)
				w.release(w.detach().Detached)
				w.pass(3 * time.Second)
				w.release(w.detach().Detached)
				w.pass(3 * time.Second)
				if w.result != nil || len(w.peers[client].extra) > 0 {
					t.Fatalf("%s: ended too soon: %+v", c.name, w.result)
				}
				w.pass(2 * time.Second)
				w.peers[client].readAll()
				w.end()
				if w.result.Reason != c.want || string(w.peers[client].extra) != c.final {
					t.Errorf("%s: %+v, the client got %x", c.name, w.result, w.peers[client].extra)
				}
			})
		}
	}
}

// pass lets time go by, and the loops do what is due.
func (w *handoverWorld) pass(d time.Duration) {
	for end := time.Now().Add(d); ; time.Sleep(tick) {
		for _, r := range w.relays {
			for _, l := range r.loops {
				for w.step(l, 0) {
				}
			}
		}
		if !time.Now().Before(end) {
			return
		}
	}
}
