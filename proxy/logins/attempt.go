package logins

import "cmp"

// Attempt is one attempt of a client to log in.
type Attempt struct {
	Client  Client
	Place   Place
	Failure *Failure // nil if the login has succeeded
}

// Client identifies who connects, by hashes of its name and addresses.
type Client struct {
	Name    uint64 // The hash of its client id or of the name in its certificate. It is 0 if neither is known.
	Address uint64 // The hash of its IP address.
	Peer    uint64 // The hash of the TCP peer's address, which may be a load balancer's. It may be 0.
	Port    uint16 // The client's source port.
}

func (c Client) hasName() bool { return c.Name != 0 }

func (c Client) identity() uint64 { return cmp.Or(c.Name, c.Address) }

// Place is the upstream and the endpoint that an attempt has reached. A field is empty if the attempt has not got that far.
type Place struct{ Upstream, Endpoint string }

// Failure is why an attempt has failed.
type Failure struct {
	Reason       string // As in the access log.
	What, Remedy string // Texts for the operator. Failures with the same Reason and Remedy count as one cause.
	Doubt        Doubt
}

// Doubt says why a [Failure] may be harmless, rather than a real device that cannot log in.
type Doubt uint8

const (
	NoDoubt       Doubt = iota
	MayBeScanner        // Nothing shows that the client has tried to log in.
	MayBeComplete       // The endpoint has responded and closed at once, which is how some protocols work.
)
