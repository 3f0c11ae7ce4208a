package configs

// A listener has two rate limits, connect_rate and tls.full_handshakes. Each has a queue in which excess clients wait.

const (
	// defaultQueueSeconds is how long a rate limit takes to empty its default queue. In a reconnect storm, a device waits through both
	// full queues. With longer queues, it would be admitted just as it times out.
	defaultQueueSeconds = 1
	// maxQueue is the longest queue that a file may ask for.
	maxQueue = 1_000_000
)

func (r Rate) hasDefaultQueue() bool { return r.PerSecond > 0 && !r.QueueWritten }

// Rates returns connect_rate and tls.full_handshakes with their default queue lengths filled in. A queue lets IP networks take turns.
// Without one, the few clients that retry fastest would use up the whole rate.
func (l *Listener) Rates() (connects, handshakes Rate) {
	connects = l.ConnectRate
	if l.TLS != nil {
		handshakes = l.TLS.FullHandshakes
	}
	capacity := max(l.queueCapacity()-connects.Queue-handshakes.Queue, 0)
	if connects.hasDefaultQueue() && handshakes.hasDefaultQueue() {
		capacity /= 2
	}
	for _, r := range []*Rate{&connects, &handshakes} {
		if r.hasDefaultQueue() {
			r.Queue = min(defaultQueueSeconds*r.PerSecond, capacity)
		}
	}
	return connects, handshakes
}

// queueCapacity returns how many clients may wait in both queues together by default. Waiting clients count towards max_half_open and
// max_connections, which are not fair between networks, so they must leave more than half of each limit to other clients.
func (l *Listener) queueCapacity() int {
	capacity := maxQueue
	for _, limit := range []int{l.MaxHalfOpen, l.MaxConnections} {
		if limit > 0 {
			capacity = min(capacity, (limit-1)/2)
		}
	}
	return capacity
}

// withEffectiveQueues returns a copy for display, with the default queue lengths filled in. A printed 0 would suggest no queue.
func (c *Config) withEffectiveQueues() *Config {
	shown := *c
	shown.Listeners = make(map[string]*Listener, len(c.Listeners))
	for name, original := range c.Listeners {
		l := *original
		connects, handshakes := l.Rates()
		l.ConnectRate = connects
		if l.TLS != nil {
			l.TLS = new(*l.TLS)
			l.TLS.FullHandshakes = handshakes
		}
		shown.Listeners[name] = &l
	}
	return &shown
}
