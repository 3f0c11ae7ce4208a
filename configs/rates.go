package configs

const (
	// defaultQueueSeconds is how long a rate takes to empty its default queue. In a storm both queues are full, so longer ones would spend
	// the rate on devices that are about to give up.
	defaultQueueSeconds = 1
	// maxQueue is the longest queue that a file may ask for.
	maxQueue = 1_000_000
)

func (r Rate) hasDefaultQueue() bool { return r.PerSecond > 0 && !r.QueueWritten }

// Rates returns connect_rate and tls.full_handshakes with the queues that are in force. A rate has a queue by default, because without
// one it goes to the clients that try most often.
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

// queueCapacity returns how many clients may wait for both rates by default. They count towards limits that are not fair between
// networks, so they must leave more than half of each limit to others.
func (l *Listener) queueCapacity() int {
	capacity := maxQueue
	for _, limit := range []int{l.MaxHalfOpen, l.MaxConnections} {
		if limit > 0 {
			capacity = min(capacity, (limit-1)/2)
		}
	}
	return capacity
}

// withQueuesInForce returns a copy for readers, to whom a 0 in place of a default queue would say that there is none.
func (c *Config) withQueuesInForce() *Config {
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
