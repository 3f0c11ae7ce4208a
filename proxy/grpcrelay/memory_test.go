package grpcrelay

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// budgetOf returns a budget in which calls may hold share bytes.
func budgetOf(share int64) *budget.Budget {
	b := budget.New()
	b.Update(func() budget.Measurement {
		return budget.Measurement{Limit: budget.Amount{Memory: 64 << 20}, Free: budget.Amount{Memory: 3 * share}}
	})
	return b
}

// writeAll writes b in frames of the largest size.
func (e *end) writeAll(id uint32, b []byte, endStream bool) {
	for len(b) > 0 {
		n := min(len(b), maxFrame)
		e.fr.WriteData(id, endStream && n == len(b), b[:n])
		b = b[n:]
	}
	e.send()
}

// refusedCalls returns how many calls got RESOURCE_EXHAUSTED as trailers only. Anything that would harm EMQX is an error.
func refusedCalls(t *testing.T, client *end) (n int) {
	t.Helper()
	for id, s := range client.read() {
		if s.reset != nil || s.goaway != nil {
			t.Errorf("stream %d got RST_STREAM or GOAWAY", id)
		}
		if s.status() == "8" && len(s.blocks) == 1 {
			n++
		}
	}
	return n
}

func wantNothingCharged(t *testing.T, b *budget.Budget, client *end) {
	t.Helper()
	client.c.Ended(nil)
	client.g.Flush()
	client.pass(time.Second)
	for u, s := range b.Stats() {
		if s.Held != (budget.Amount{}) {
			t.Errorf("%v still holds %+v", budget.Use(u), s.Held)
		}
	}
}

func TestRequestsBeyondTheBudgetGetAStatus(t *testing.T) {
	for name, buffered := range map[string]bool{"buffered": true, "streamed": false} {
		t.Run(name, func(t *testing.T) {
			const calls, share = 40, 1 << 20
			b := budgetOf(share)
			_, client, _, cl, _ := rig(t, Options{Budget: b, Buffered: func(string) bool { return buffered }})
			for i := range uint32(calls) {
				client.open(1 + 2*i)
				client.writeAll(1+2*i, framed(strings.Repeat("x", 100<<10)), true)
			}
			refused := refusedCalls(t, client)
			if s := b.Stats()[budget.Call]; refused < 30 || refused == calls || s.Refused != uint64(refused) || cl.requestBytes > share {
				t.Errorf("%d of %d calls were refused, and %d bytes are kept; %+v", refused, calls, cl.requestBytes, s)
			}
			wantNothingCharged(t, b, client)
		})
	}
}

func TestCallsWithoutAMessageAreChargedWithTheirHeader(t *testing.T) {
	b := budgetOf(1 << 20)
	_, client, _, _, _ := rig(t, Options{Budget: b, Buffered: func(string) bool { return false }})
	for i := range uint32(200) {
		client.open(1+2*i, "padding", strings.Repeat("x", 10<<10))
		client.send()
	}
	if n := refusedCalls(t, client); n < 100 {
		t.Errorf("%d calls were refused", n)
	}
	wantNothingCharged(t, b, client)
}

func TestEssentialCallsUseTheReserveWhenOthersDoNotFit(t *testing.T) {
	for _, essential := range []bool{false, true} {
		b := budgetOf(0)
		_, client, provider, _, _ := rig(t, Options{Budget: b, Essential: func(string) bool { return essential }})
		client.request(1, "password")
		client.send()
		if forwarded := len(provider.stream(1).data) > 0; forwarded != essential {
			t.Errorf("essential: %v, forwarded: %v", essential, forwarded)
		}
		wantNothingCharged(t, b, client)
	}
}

func TestAResponseAsLargeAsItsRequestFitsAndALargerOneIsNotTheProvidersFault(t *testing.T) {
	message := strings.Repeat("x", 60<<10)
	for response, want := range map[string]string{message: "0", message + message: "8"} {
		b := budgetOf(100 << 10)
		h, client, provider, _, _ := rig(t, Options{Budget: b})
		var outcome Outcome
		h.forwarded = func(_ *Call, o Outcome) { outcome = o }
		client.open(1)
		client.writeAll(1, framed(message), true)
		provider.headers(1, false, ":status", "200", "content-type", "application/grpc")
		provider.writeAll(1, framed(response), false)
		provider.headers(1, true, "grpc-status", "0")
		provider.send()
		if got := client.stream(1); got.status() != want || outcome.OverBudget != (want == "8") {
			t.Errorf("a response of %d bytes: status %q, over the budget: %v", len(response), got.status(), outcome.OverBudget)
		}
		wantNothingCharged(t, b, client)
	}
}

func TestAStreamedResponseThatIsNotReadEndsAtTheBudget(t *testing.T) {
	b := budgetOf(100 << 10)
	_, client, provider, _, _ := rig(t, Options{Budget: b, Buffered: func(string) bool { return false }})
	client.request(1, "subscribe")
	client.send()
	provider.headers(1, false, ":status", "200", "content-type", "application/grpc")
	provider.writeAll(1, make([]byte, 400<<10), false)
	if got := client.stream(1); got.status() != "8" || got.reset != nil {
		t.Errorf("status %q, reset %v", got.status(), got.reset)
	}
	wantNothingCharged(t, b, client)
}

func TestAStreamThatHasCaughtUpReturnsItsMemory(t *testing.T) {
	b := budgetOf(10 << 20)
	_, client, provider, _, _ := rig(t, Options{Budget: b, Buffered: func(string) bool { return false }})
	client.open(1)
	client.writeAll(1, make([]byte, 512<<10), false)
	provider.fr.WriteWindowUpdate(0, 1<<20)
	provider.fr.WriteWindowUpdate(1, 1<<20)
	provider.send()
	client.pass(time.Second)
	client.pass(time.Second)
	if held := b.Stats()[budget.Call].Held.Memory; held > 16<<10 {
		t.Errorf("it holds %d bytes", held)
	}
}

func TestRefusedCallsThatNeverEndTheirRequestDoNotPileUp(t *testing.T) {
	_, client, _, cl, _ := rig(t, Options{Budget: budgetOf(0), Buffered: func(string) bool { return false }})
	for i := range uint32(2 * scarceLateStreams) {
		client.open(1 + 2*i)
	}
	if client.send(); len(cl.streams) > scarceLateStreams || cl.Closed() {
		t.Errorf("%d streams are open; closed: %v", len(cl.streams), cl.Closed())
	}
}

func TestAGroupKeepsNoBuffersAfterAFlood(t *testing.T) {
	_, client, provider, _, _ := rig(t, Options{})
	for i := range uint32(100) {
		client.request(1+2*i, "request")
		client.send()
		provider.answer(1+2*i, "response")
	}
	provider.send()
	client.pass(time.Second)
	if g := client.g; len(g.spareBuffers)+len(g.spareCalls)+len(g.spareForwards) != 0 {
		t.Errorf("it keeps %d buffers, %d calls and %d forwards", len(g.spareBuffers), len(g.spareCalls), len(g.spareForwards))
	}
}
