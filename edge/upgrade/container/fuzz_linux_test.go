package container

import (
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/upgrade/upgradetest"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func exampleHello() message {
	return message{
		Kind: kindHello, Process: Process{Version: "1.2.3", Started: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)}, Network: "net:[1]",
		Identity: Identity{StateFile: "/data/edge.records", Addresses: []string{":1883"}},
	}
}

// FuzzMessagesOfAStartingProcess gives a stream to the process that serves, which lists the other one in its status and asks for its limits.
func FuzzMessagesOfAStartingProcess(f *testing.F) {
	capacity := message{Kind: kindCapacity, Capacity: limits.Capacity{Memory: 1 << 30, Files: 1024}}
	f.Add(upgradetest.Record(f, upgradetest.Message{Value: exampleHello()}, upgradetest.Message{Value: capacity}))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		replay := upgradetest.Play(t, stream, "")
		defer replay.Finish(t)
		s := &server{ownHello: exampleHello(), log: slog.New(slog.DiscardHandler)}
		if !s.register(replay.Channel) {
			return
		}
		c := s.candidates[0]
		must.Value(json.Marshal(c.process))(t)
		_, _ = c.Capacity() // It fails if the stream has already ended.
		c.Wait()
		if len(s.waiting()) > 0 {
			t.Error("a process that has ended is still listed")
		}
	})
}

// FuzzMessagesOfAServingProcess gives a stream to the process that waits, which takes the state and the sockets if it is told to start.
func FuzzMessagesOfAServingProcess(f *testing.F) {
	f.Add(upgradetest.Record(f,
		upgradetest.Message{Value: message{Kind: kindWait, Process: exampleHello().Process}},
		upgradetest.Message{Value: message{Kind: kindMeasure}},
		upgradetest.Message{Value: message{Kind: kindFiles}, Files: 3},
		upgradetest.Message{Value: message{Kind: kindStart}},
		upgradetest.Message{Value: message{Kind: kindExit}},
	))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		replay := upgradetest.Play(t, stream, "5\nstate")
		defer replay.Finish(t)
		serving, wait := sendHello(replay.Channel, exampleHello())
		if !wait {
			return
		}
		w := &Waiter{channel: replay.Channel, serving: serving, log: slog.New(slog.DiscardHandler)}
		previous, _ := w.Wait(func() {})
		if previous == nil {
			return
		}
		if string(previous.State) != "state" {
			t.Errorf("the state is %q", previous.State)
		}
		previous.Serve()
		for _, socket := range previous.Sockets {
			socket.Close()
		}
		<-previous.Released()
	})
}
