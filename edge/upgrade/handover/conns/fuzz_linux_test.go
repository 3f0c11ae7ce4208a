package conns

import (
	"context"
	"testing"

	"github.com/mqedge/mqedge/edge/upgrade/upgradetest"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy"
)

// savedConn returns what a process sends for a connection that it hands over.
func savedConn(t testing.TB, p *process) proxy.SavedConn {
	p.connect(t, 1)
	old, next := channels(t)
	r, _ := p.receiver(next)
	saved := make(chan proxy.SavedConn, 1)
	r.options.Adopt = func(m proxy.SavedConn, files []int) error {
		saved <- m
		discard([]receivedConn{{files: files}})
		return nil
	}
	run(t, r)
	s := must.Value(Connect(SenderOptions{Channel: old, Kill: func() {}, Sent: func(int) {}}))(t)
	must.Value(s.Send(proxy.NewHandover([]*proxy.Listener{p.listener}, s.receiver)))(t)
	return <-saved
}

// FuzzReceiver lets a listener adopt what a stream contains. Each connection must be able to end, and no file may stay open.
func FuzzReceiver(f *testing.F) {
	p := newProcess(f, startEcho(f))
	conn := upgradetest.Message{Value: savedConn(f, p), Files: 2}
	f.Add(upgradetest.Record(f,
		upgradetest.Message{Value: message{Kind: prepare}},
		upgradetest.Message{Value: message{Kind: batch, Count: 1}}, conn,
		upgradetest.Message{Value: message{Kind: adopt}},
		upgradetest.Message{Value: message{Kind: complete, Final: Final{Moved: 1}}},
		upgradetest.Message{Value: message{Kind: notifications, Upstream: "hooks"}},
		upgradetest.Message{Value: message{Kind: batch, Count: 1}}, conn,
		upgradetest.Message{Value: message{Kind: adopt}},
		upgradetest.Message{Value: message{Kind: draining, Count: 1}},
	))
	f.Add(upgradetest.Record(f, // The first batch is never adopted.
		upgradetest.Message{Value: message{Kind: batch, Count: 1}}, conn,
		upgradetest.Message{Value: message{Kind: batch}},
	))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		replay := upgradetest.Play(t, stream, "ping")
		defer replay.Finish(t)
		r, _ := p.receiver(replay.Channel)
		o := &r.options
		o.Complete = func(Final) {}
		o.Draining = func(int, int) {}
		o.Prepare = func(context.Context, Preparation) {}
		o.Notifications = func(string, exhook.PassedNotifications) bool { return true }
		o.TakesLate = func() bool { return true }
		o.AcceptsLate = func(*proxy.SavedConn) bool { return true }
		o.AdoptLate = o.Adopt
		r.Run(t.Context())
		proxy.CloseAll([]*proxy.Listener{p.listener}, "test_over")
		p.listener.Wait()
	})
}
