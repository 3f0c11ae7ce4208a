package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestADirectMessageCanBeAnsweredFromReceive(t *testing.T) {
	keys := keyFile(t, key('k'))
	answers := make(chan direct, 1)
	a := start(t, Options{Name: "a", KeyFile: keys, Receive: func(from string, payload []byte) { answers <- direct{from, payload} }})
	echo := make(chan *running, 1)
	b := start(t, Options{Name: "b", KeyFile: keys, Join: join(a), Receive: func(from string, payload []byte) {
		if err := (<-echo).Send(from, payload); err != nil {
			t.Error(err)
		}
	}})
	echo <- b
	members(t, 2, a, b)

	payload := bytes.Repeat([]byte{7}, MaxPayload)
	must.Succeed(t, a.Send(b.name, payload))
	select {
	case got := <-answers:
		if got.from != b.name || !bytes.Equal(got.payload, payload) {
			t.Errorf("received %d bytes from %s", len(got.payload), got.from)
		}
	case <-time.After(30 * time.Second):
		t.Fatal("no answer")
	}

	if err := a.Send(b.name, append(payload, 0)); err == nil {
		t.Error("an oversized payload was sent")
	}
	if err := a.Send("unknown~1", nil); !errors.Is(err, ErrNoMember) {
		t.Errorf("sending to an unknown member: %v", err)
	}
	a.kill()
	if err := a.Send(b.name, nil); !errors.Is(err, ErrNotRunning) {
		t.Errorf("sending after the end: %v", err)
	}
}

func TestWaitingDirectMessagesAreBounded(t *testing.T) {
	for size, fit := range map[int]int{1: maxInbox, MaxPayload: maxInboxBytes / MaxPayload} {
		n, err := New(Options{KeyFile: testkey.File(t), Bind: "127.0.0.1:0", Receive: func(string, []byte) {}})
		must.Succeed(t, err)
		for range fit + 2 {
			delegate{n}.NotifyMsg(encodeDirect(direct{"a~1", make([]byte, size)}))
		}
		if got := n.Stats().Refused[refusedTooMany]; got != 2 {
			t.Errorf("%d messages of %d bytes were dropped, want 2", got, size)
		}
	}
}

func TestMembersShowWhetherTheyAnnounceEndpoints(t *testing.T) {
	agent := start(t, Options{Name: "agent"})
	edge := start(t, Options{Name: "edge", Join: join(agent)})
	announce(t, agent, at("emqx", "10.0.0.1:1883")...)
	for _, n := range []*running{agent, edge} {
		testwait.For(t, func() string {
			got := make(map[string]bool)
			for _, m := range n.Members() {
				got[m.Host] = m.Announces
			}
			if len(got) != 2 || !got["agent"] || got["edge"] {
				return fmt.Sprintf("%s sees %v", n.name, got)
			}
			return ""
		})
	}
}
