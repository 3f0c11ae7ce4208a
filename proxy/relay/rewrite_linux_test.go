package relay

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// eachRewritingRig runs a test with the pair of a translated client, in each variant that has event loops. With realGrace, the pair
// ends by itself after an error.
func eachRewritingRig(t *testing.T, realGrace bool, test func(*testing.T, *rig, *Rewriting)) {
	t.Parallel()
	for _, v := range variants {
		if v.loops > 0 {
			t.Run(v.name, func(t *testing.T) {
				t.Parallel()
				v.realGrace = realGrace
				_, translator := translate.Settings{Grace: 1, Translate: true}.Prepare(testmqtt.Connect("device", 60), false)
				r := &Rewriting{Follower: new(mqtt.Follower), Rewriter: translator}
				test(t, newRig(t, v, Options{Follow: r}), r)
			})
		}
	}
}

func TestLargeMessagesAreRewrittenAndCountedAsEachSideSeesThem(t *testing.T) {
	payload := bytes.Repeat([]byte("x"), 3<<20) // Without a rewriter, this would be spliced.
	old := bytes.Repeat(testmqtt.Packet(0x30, testmqtt.String("t"), payload), 2)
	v5 := bytes.Repeat(testmqtt.Packet(0x30, testmqtt.String("t"), []byte{0}, payload), 2)
	eachRewritingRig(t, false, func(t *testing.T, g *rig, _ *Rewriting) {
		go g.client.Write(old)
		got := make([]byte, len(v5))
		if _, err := io.ReadFull(g.server, got); err != nil || !bytes.Equal(got, v5) {
			t.Fatalf("the endpoint got other bytes: %v", err)
		}
		go g.server.Write(mqtt.AppendDisconnect(got, mqtt.ServerBusy)) // It ends the client's stream, although the endpoint does not close.
		if got, err := io.ReadAll(g.client); err != nil || !bytes.Equal(got, old) {
			t.Fatalf("the client got %d bytes, want %d: %v", len(got), len(old), err)
		}
		g.client.Close()
		res := g.wait(t)
		if n := uint64(len(old)); res.Reason != UpstreamClosed || res.FromClient != n || res.ToClient != n || res.ToUpstream != uint64(len(v5)) {
			t.Errorf("the result is %+v", res)
		}
	})
}

func TestAHeldHeaderIsChargedUntilThePairEnds(t *testing.T) {
	eachRewritingRig(t, false, func(t *testing.T, g *rig, r *Rewriting) {
		const topic = 60_000
		_, err := g.client.Write(testmqtt.Packet(0x30, testmqtt.String(string(make([]byte, topic))))[:topic])
		must.Succeed(t, err)
		untilInLoop(t, g.relay, "the header is charged", func() bool { return r.charged >= topic })
		g.pair.Close("test")
		if g.wait(t); r.charged != 0 {
			t.Errorf("%d bytes are still charged", r.charged)
		}
	})
}

func TestBytesThatCannotBeRewrittenEndThePair(t *testing.T) {
	eachRewritingRig(t, true, func(t *testing.T, g *rig, _ *Rewriting) {
		_, err := g.client.Write([]byte("\xc0\x00\xf0\x00\xc0\x00"))
		must.Succeed(t, err)
		if got, _ := io.ReadAll(g.server); string(got) != "\xc0\x00" {
			t.Errorf("the endpoint got %q", got)
		}
		if res := g.wait(t); res.Reason != ClientReset || !errors.Is(res.Err, translate.ErrMalformed) {
			t.Errorf("the result is %+v", res)
		}
	})
}
