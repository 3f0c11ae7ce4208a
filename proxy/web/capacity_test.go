package web

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// These tests check that the budget lets ordinary traffic through.

func TestARequestWaitsForRoom(t *testing.T) {
	free := budget.Amount{Memory: 1 << 20, Files: 10}
	r := newBudgetRig(t, free)
	for range free.Files / 2 {
		r.budget.Accepted(budget.NoHooks)
	}
	var measuring sync.WaitGroup
	defer measuring.Wait()
	answered := make(chan struct{})
	defer close(answered)
	measuring.Go(func() {
		r.awaitHeld(t, "the request", func(held budget.Amount) bool { return held.Memory > 0 })
		for ticks := time.Tick(20 * time.Millisecond); ; {
			select {
			case <-ticks:
				r.measure(free)
			case <-answered:
				return
			}
		}
	})
	response, err := r.client(t, false).Get("http://app/hold")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("got %s", response.Status)
	}
}

// stream sends a request whose response does not end.
func (r *budgetRig) stream(t *testing.T, path string, header http.Header) *http.Response {
	t.Helper()
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://app"+path, nil)
	request.Header = header
	response, err := r.client(t, false).Transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response
}

func upgradeToEcho() http.Header {
	return http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
}

func TestIdleStreamsHaveNoLargeBuffers(t *testing.T) {
	for path, header := range map[string]http.Header{"/echo": upgradeToEcho(), "/events": {}} {
		t.Run(path, func(t *testing.T) {
			free := budget.Amount{Memory: 1 << 20, Files: 10}
			r := newBudgetRig(t, free)
			r.stream(t, path, header)
			r.awaitHeld(t, "no buffer", func(held budget.Amount) bool {
				return held.Memory < requestMemory+endpointMemory+idleCopySize && r.measure(free) == free
			})
		})
	}
}

func TestTheBufferOfAResponseIsSetAside(t *testing.T) {
	free := budget.Amount{Memory: 1 << 20, Files: 10}
	r := newBudgetRig(t, free)
	r.stream(t, "/hold", http.Header{})
	if left := r.measure(free); left.Memory != free.Memory-copySize {
		t.Errorf("%+v are left", left)
	}
}

func TestAnUpgradedConnectionCopiesEverythingWithAndWithoutRoomForBuffers(t *testing.T) {
	for _, memory := range []int64{1 << 30, 0} {
		r := newBudgetRig(t, budget.Amount{Memory: 1 << 20, Files: 10})
		c := r.stream(t, "/echo", upgradeToEcho()).Body.(io.ReadWriter)
		r.measure(budget.Amount{Memory: memory})
		sent, echoed := make([]byte, 1<<20+1), make([]byte, 1<<20+1)
		rand.Read(sent)
		var writing sync.WaitGroup
		writing.Go(func() { c.Write(sent) })
		if _, err := io.ReadFull(c, echoed); err != nil || !bytes.Equal(sent, echoed) {
			t.Errorf("with %d bytes free the data differs; error: %v", memory, err)
		}
		writing.Wait()
	}
}

func TestHTTP2UploadsWithoutALengthNeedNoRoomForAWindow(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: receiveWindow / 2, Files: 10})
	for _, size := range []int{2, 3 * receiveWindow} {
		response, err := r.client(t, true).Post("http://app/", "text/plain", io.MultiReader(strings.NewReader(strings.Repeat("x", size))))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if line := <-r.lines; line.Status != http.StatusOK || line.BytesReceived != uint64(size) {
			t.Errorf("%d bytes: %+v", size, line)
		}
		r.awaitHeld(t, "no request", func(held budget.Amount) bool { return held.Memory == endpointMemory })
	}
}

func TestAnUploadThatDoesNotFitIsReadAtThePaceOfItsEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New()
		b.Update(func() budget.Measurement { return budget.Measurement{Free: budget.Amount{Memory: 1 << 20}} })
		u, read := newUploads(b), make(chan struct{}, 64)
		u.releaseConsumed(receiveWindow)
		go func() {
			for range cap(read) {
				u.waitAndCharge(maxFrameSize)
				read <- struct{}{}
			}
		}()
		synctest.Wait()
		frames := len(read)
		if held := b.Stats()[budget.Backlog].Held.Memory; frames > 16 || held != int64(frames*maxFrameSize-initialUploadCharge) {
			t.Errorf("%d frames were read, and %d bytes charged", frames, held)
		}
		u.releaseConsumed(maxFrameSize)
		if synctest.Wait(); len(read) != frames+1 {
			t.Errorf("%d more frames were read after the endpoint took one", len(read)-frames)
		}
		u.close()
		if synctest.Wait(); len(read) != cap(read) || b.Stats()[budget.Backlog].Held.Memory != 0 {
			t.Errorf("after the close: %d frames, %+v", len(read), b.Stats()[budget.Backlog])
		}
	})
}
