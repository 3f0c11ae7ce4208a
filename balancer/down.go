package balancer

import (
	"math"
	"time"
)

// Takes reports whether a new client would get a healthy endpoint that is neither drained, excluded, impaired, leaving nor full.
func (p *Pool) Takes() bool { return p.current.Load().takes() }

func (s *snapshot) takes() bool {
	for _, m := range s.members {
		if m.takes() {
			return true
		}
	}
	return false
}

// Down returns the addresses of the endpoints that fail their check, in the order of Update. It leaves out an endpoint whose latest probe
// succeeded. It also leaves out one whose latest probe began before another endpoint worked, because all endpoints may have recovered at
// once, and this one is only probed later.
//
// If no endpoint works, Down lists the failing ones although their clients have nowhere to go. Call [Pool.Takes] first to find that out.
func (p *Pool) Down() []string {
	s := p.current.Load()
	var down []string
	var since time.Duration
	sinceIsKnown := false // It takes the lock of every endpoint, so it is computed only if one fails.
	for _, m := range s.members {
		if m.state.checkResult() != failing {
			continue
		}
		if !sinceIsKnown {
			since = s.takingSince()
			sinceIsKnown = true
		}
		if m.state.failedProbeSince(since) {
			down = append(down, m.Addr)
		}
	}
	return down
}

// takes reports whether the endpoint has a share and is not full.
func (m *member) takes() bool { return m.hasShare() && !m.state.full(m.state.active.Load()) }

// hasShare reports whether the endpoint serves, and is neither excluded nor impaired.
func (m *member) hasShare() bool { return m.serves() && m.excluded == "" && m.Impaired == "" }

// serves reports whether the endpoint is healthy, and neither drained nor terminating.
func (m *member) serves() bool { return !m.draining && !m.Terminating && !m.state.unhealthy() }

// outOnPurpose reports whether the endpoint, with this status of its check, is drained: by a command, because its pod is terminating, or
// because it asked for it when checked.
func (m *member) outOnPurpose(status checkStatus) bool {
	return m.draining || m.Terminating || status == leaving
}

// takingSince returns the earliest pool time since which one of the endpoints that take clients has been up, or 0 if none takes clients.
func (s *snapshot) takingSince() time.Duration {
	const never = time.Duration(math.MaxInt64)
	since := never
	for _, m := range s.members {
		m.state.mu.Lock()
		if m.takes() {
			since = min(since, time.Duration(m.state.upAt.Load()))
		}
		m.state.mu.Unlock()
	}
	if since == never {
		return 0
	}
	return since
}

// failedProbeSince reports whether the endpoint fails its check, and its latest probe failed and began no earlier than the given pool time.
func (e *endpointState) failedProbeSince(since time.Duration) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	latestProbeFailed := e.check.status == failing && e.check.rises == 0
	return latestProbeFailed && e.check.began >= since
}
