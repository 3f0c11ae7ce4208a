package web

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
)

// stall ends a forwarded request if neither of its bodies moves for the idle timeout. It is the same for both versions of HTTP,
// and whether the client or the endpoint has stopped. It does not run between the end of the request and the head of the response,
// which response_timeout limits. Before watch and after stop its methods do nothing.
type stall struct {
	mu         sync.Mutex
	timeout    time.Duration
	control    *http.ResponseController // nil unless it watches; net/http forbids its use after the handler
	cancel     context.CancelFunc
	timer      *time.Timer
	running    bool // the timer counts
	response   bool // has begun
	lastActive time.Time
	waits      [2]int // calls that wait for the client, by direction
	why        string // the reason, once it has ended the request
}

// direction is that of a body, as the server sees it.
type direction int

const (
	reading direction = iota
	writing
)

// watch begins. cancel ends the request to the endpoint.
func (s *stall) watch(w http.ResponseWriter, timeout time.Duration, cancel context.CancelFunc) {
	s.control, s.timeout, s.cancel = http.NewResponseController(w), timeout, cancel
}

func (s *stall) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.control = nil; s.timer != nil {
		s.timer.Stop()
	}
}

// begin is called before a read from the client or a write to it, and end afterwards.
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

func (s *stall) requestSent() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = s.running && s.response
}

func (s *stall) responding() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.response = true
	s.run()
}

// reason returns why the request was ended, or "".
func (s *stall) reason() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.why
}

// run starts the timer, unless it runs. s.mu is held.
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
	s.running = false // whatever waits for the client next gets the same time again
	why, past := reason.UpstreamTimeout, time.Unix(1, 0)
	if s.waits[reading] > 0 {
		why = reason.ClientTimeout
		s.control.SetReadDeadline(past)
	}
	if s.waits[writing] > 0 {
		why = reason.ClientTimeout
		s.control.SetWriteDeadline(past)
	}
	s.why = cmp.Or(s.why, why)
	s.cancel()
}
