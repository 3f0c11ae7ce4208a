package logins

import "cmp"

// Attempt is one attempt of a client to log in.
type Attempt struct {
	Client  Client
	Place   Place
	Failure *Failure // nil if the client is served.
}

// Client has hashes of what is known about who connects.
type Client struct {
	Name    uint64 // Of its client id or the name in its certificate, or 0.
	Address uint64
	Peer    uint64 // Of the address that the connection comes from, which may be a load balancer's. It may be 0.
	Port    uint16
}

func (c Client) identity() uint64 { return cmp.Or(c.Name, c.Address) }

// Place is how far an attempt has come. What it has not reached is empty.
type Place struct{ Upstream, Endpoint string }

// Failure is why an attempt has failed.
type Failure struct {
	Reason       string // As in the access log.
	What, Remedy string // Failures with the same reason and remedy have the same cause.
	Doubt        Doubt
}

// Doubt says what else may look like a failure.
type Doubt uint8

const (
	NoDoubt       Doubt = iota
	MayBeScanner        // Nothing shows that the client has tried to log in.
	MayBeComplete       // The endpoint has responded and closed at once, which is how some protocols work.
)
