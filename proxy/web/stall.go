package web

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
)

// stall ends a forwarded request if neither the request body nor the response body makes progress for the idle timeout. For example, it
// ends an upload whose client has stopped sending, and a download whose endpoint has stopped sending. It works in the same way for HTTP/1
// and HTTP/2.
//
// The timer pauses between the end of the request and the head of the response, because response_timeout limits that wait. The timer never
// runs before cancelOnStall or after stop.
type stall struct {
	mu            sync.Mutex
	timeout       time.Duration
	control       *http.ResponseController // Nil before cancelOnStall and after stop. net/http forbids its use after the handler.
	cancel        context.CancelFunc
	timer         *time.Timer
	running       bool // The timer is running.
	responseBegun bool
	lastActive    time.Time
	waits         [2]int // The number of reads and writes that are waiting for the client, by direction.
	stallReason   string // The reason for the access log, once the request has been ended.
}

// direction says whether the server reads the request body or writes the response body.
type direction int

const (
	reading direction = iota
	writing
)

// cancelOnStall enables the timeout. When the request stalls, cancel is called to end the request to the endpoint.
func (s *stall) cancelOnStall(w http.ResponseWriter, timeout time.Duration, cancel context.CancelFunc) {
	s.control, s.timeout, s.cancel = http.NewResponseController(w), timeout, cancel
}

func (s *stall) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.control = nil; s.timer != nil {
		s.timer.Stop()
	}
}

// begin must be called before each read from the client and each write to the client, and end must be called afterwards. These calls show
// whom to blame for a stall: the client if a call is waiting, and otherwise the endpoint.
func (s *stall) begin(d direction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits[d]++
	s.run()
}

func (s *stall) end(d direction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits[d]--
	s.lastActive = time.Now()
}

// requestSent pauses the timer at the end of the request body, unless the response has begun already.
func (s *stall) requestSent() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = s.running && s.responseBegun
}

// responding starts the timer when the response begins.
func (s *stall) responding() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responseBegun = true
	s.run()
}

// reason returns why the request was ended, or "".
func (s *stall) reason() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stallReason
}

// run starts the timer, unless it is running already. The caller holds s.mu.
func (s *stall) run() {
	if s.control == nil || s.running || s.timeout <= 0 {
		return
	}
	s.running, s.lastActive = true, time.Now()
	if s.timer == nil {
		s.timer = time.AfterFunc(s.timeout, s.check)
	} else {
		s.timer.Reset(s.timeout)
	}
}

// check is called by the timer. It ends the request if nothing has moved for the whole timeout, and otherwise sets the timer again.
func (s *stall) check() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.control == nil || !s.running {
		return
	}
	if left := s.timeout - time.Since(s.lastActive); left > 0 {
		s.timer.Reset(left)
		return
	}
	s.running = false // The next read or write, such as that of an error response, gets the whole timeout again.
	why, past := reason.UpstreamTimeout, time.Unix(1, 0)
	if s.waits[reading] > 0 {
		why = reason.ClientTimeout
		s.control.SetReadDeadline(past)
	}
	if s.waits[writing] > 0 {
		why = reason.ClientTimeout
		s.control.SetWriteDeadline(past)
	}
	s.stallReason = cmp.Or(s.stallReason, why)
	s.cancel()
}
