package livemove

import (
	"bytes"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// The same message in MQTT 3.1.1, and in MQTT 5 with its empty properties.
var (
	message311 = testmqtt.Packet(0x30, testmqtt.String("topic"), []byte("payload"))
	message5   = testmqtt.Packet(0x30, testmqtt.String("topic"), []byte{0}, []byte("payload"))
)

// bothRewriters returns the rewriters of a client that speaks MQTT 3.1.1 over WebSocket.
func bothRewriters() Rewriters {
	_, translator := translate.Settings{Grace: 1, Translate: true}.Prepare(testmqtt.Connect("device", 60), false)
	return Rewriters{Terminator: ws.NewTerminator(), Translator: translator}
}

func TestBothRewritersAppendToWhatTheCallerHas(t *testing.T) {
	earlier := []byte("earlier")
	for _, spare := range []int{0, len(message5) + 2, 1000} { // The output of neither rewriter fits, that of the first, and that of both.
		r := bothRewriters()
		dst := append(make([]byte, 0, len(earlier)+spare), earlier...)
		got, err := r.FromClient(dst, ws.AppendClientFrame(nil, message311))
		must.Succeed(t, err)
		if want := slices.Concat(earlier, message5); !bytes.Equal(got, want) {
			t.Errorf("with %d spare bytes, the endpoint gets %q, want %q", spare, got, want)
		}
		got, err = r.FromServer(dst, message5)
		must.Succeed(t, err)
		if want := ws.AppendFrame(slices.Clip(earlier), message311); !bytes.Equal(got, want) {
			t.Errorf("with %d spare bytes, the client gets %q, want %q", spare, got, want)
		}
	}
}

func TestRewritingAMessageDoesNotAllocate(t *testing.T) {
	r, dst, framed := bothRewriters(), make([]byte, 0, 1000), ws.AppendClientFrame(nil, message311)
	allocations := testing.AllocsPerRun(100, func() {
		r.FromClient(dst, framed)
		r.FromServer(dst, message5)
		r.Reply()
	})
	if allocations != 0 {
		t.Errorf("allocations for a message = %v, want 0", allocations)
	}
}

func TestAFollowerGivesBackItsRewriters(t *testing.T) {
	both := bothRewriters()
	for _, r := range []Rewriters{{}, {Terminator: both.Terminator}, {Translator: both.Translator}, both} {
		if got := RewritersOf(r.Around(new(mqtt.Follower))); got != r {
			t.Errorf("rewriters = %+v, want %+v", got, r)
		}
	}
}
