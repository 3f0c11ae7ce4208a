package grpcrelay

import (
	"testing"
	"testing/synctest"
	"time"
)

const firstAgedID = 1<<31/8*7 + 1

// simulateAging runs a test with a group that responds to each call as soon as its request is complete.
func simulateAging(t *testing.T, test func(t *testing.T, g *Group)) {
	synctest.Test(t, func(t *testing.T) {
		h := &handler{call: func(c *Call) { c.Reply([]byte("a")) }}
		test(t, NewGroup(Options{Handler: h, Buffered: func(string) bool { return true }, Timeout: time.Hour}))
	})
}

// aClientAt connects a client whose latest call had this stream ID.
func aClientAt(t *testing.T, g *Group, id uint32) (*end, *Client) {
	e, cl := aClient(t, g)
	e.request(id, "q")
	e.send()
	wantAnswer(t, e.read()[id], "a")
	return e, cl
}

// wantGoAways checks how many of the clients have got GOAWAY since they were last read.
func wantGoAways(t *testing.T, when string, want int, clients ...*end) {
	t.Helper()
	count := 0
	for _, e := range clients {
		if s := e.read()[0]; s != nil && s.goaway != nil {
			count++
		}
	}
	if count != want {
		t.Fatalf("clients with GOAWAY %s = %d, want %d", when, count, want)
	}
}

func TestConnectionsAreRetiredOneAtATimeFromSevenEighthsOfTheirIDs(t *testing.T) {
	simulateAging(t, func(t *testing.T, g *Group) {
		younger, _ := aClientAt(t, g, firstAgedID-2)
		a, _ := aClientAt(t, g, firstAgedID)
		b, _ := aClientAt(t, g, firstAgedID)
		for range 2 {
			a.pass(time.Second)
			a.pass(5 * time.Second)
			wantGoAways(t, "within 5 s", 1, a, b)
		}
		a.pass(time.Minute)
		wantGoAways(t, "below 7/8 of the IDs", 0, younger)
		if g.Busy() {
			t.Error("the group still requests ticks after the last retirement")
		}
	})
}

func TestAConnectionWithAnOpenCallIsNotRetiredAndDelaysNoOther(t *testing.T) {
	simulateAging(t, func(t *testing.T, g *Group) {
		busy, cl := aClientAt(t, g, firstAgedID)
		busy.open(firstAgedID + 2)
		busy.send()
		busy.pass(time.Second)
		busy.pass(20 * time.Second)
		idle, _ := aClientAt(t, g, firstAgedID)
		idle.pass(time.Second)
		wantGoAways(t, "with an open call", 0, busy)
		wantGoAways(t, "on the idle connection", 1, idle)
		if got := cl.HandoverState(); got != HandoverWaiting {
			t.Errorf("handover state of the busy connection = %v, want %v", got, HandoverWaiting)
		}
	})
}

func TestAConnectionThatNeverPausesIsRetiredBetweenTwoCalls(t *testing.T) {
	simulateAging(t, func(t *testing.T, g *Group) {
		e, _ := aClient(t, g)
		id := uint32(firstAgedID)
		callAfter := func(d time.Duration) {
			time.Sleep(d)
			id += 2
			e.request(id, "q")
			e.send()
			e.pass(time.Millisecond)
		}
		callAfter(time.Second)
		callAfter(4 * time.Second)
		wantGoAways(t, "while a pause may still come", 0, e)
		callAfter(time.Second)
		wantGoAways(t, "without a pause", 1, e)
		callAfter(0) // This call crosses the GOAWAY.
		wantAnswer(t, e.read()[id], "a")
	})
}

func TestAConnectionThatIsHandedOverIsRetiredByTheNextProcess(t *testing.T) {
	simulateAging(t, func(t *testing.T, g *Group) {
		before, cl := aClientAt(t, g, firstAgedID)
		cl.PrepareHandover()
		before.pass(time.Second)
		wantGoAways(t, "during the handover", 0, before)

		saved, after := cl.Save(), newEnd(t, NewGroup(g.options))
		after.g.RestoreClient(after.m, saved).Continue(saved)
		after.pass(time.Second)
		wantGoAways(t, "after the handover", 1, after)
	})
}
