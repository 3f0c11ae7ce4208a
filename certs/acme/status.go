package acme

import "time"

// The states of a certificate.
const (
	Missing = "missing" // clients cannot connect, unless there is an [Options.Interim] certificate
	Issued  = "issued"
)

// Status describes a certificate and the latest order.
type Status struct {
	File      string    `json:"file"`
	Names     []string  `json:"names"`
	Directory string    `json:"directory"`
	State     string    `json:"state"`
	Expires   time.Time `json:"expires,omitzero"`
	RenewAt   time.Time `json:"renew_at,omitzero"`
	Ordering  bool      `json:"ordering"` // This mqedge instance is ordering right now.
	Orders    uint64    `json:"orders_total"`
	Failures  uint64    `json:"failures_total"`

	Error      string    `json:"error"` // Why the latest order failed, or "".
	ErrorSince time.Time `json:"error_since,omitzero"`
	NextTry    time.Time `json:"next_try,omitzero"`
}

// Status returns the current status. Its Error is also cleared when another mqedge instance obtains the certificate.
func (c *Certificate) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

func (c *Certificate) update(change func(*Status)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.status)
}
