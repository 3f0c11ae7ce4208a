package mqtt

// Reason codes of DISCONNECT that mqedge only reads (MQTT 5.0 section 3.14.2.1).
const (
	KeepAliveTimeout = 0x8d
	SessionTakenOver = 0x8e
)

// Sender is the side of a connection that has sent a packet or has closed.
type Sender byte

const (
	Nobody Sender = iota
	Client
	Broker
)

// String returns the name in the access log, the metrics and the API. It is "" for Nobody.
func (s Sender) String() string { return [...]string{"", "client", "broker"}[s] }

// Disconnect is a DISCONNECT packet. The zero value means that there was none.
type Disconnect struct {
	Sender Sender
	Code   byte // It is 0 for a packet without a reason code, or whose code was not seen.
}

// Name returns the specification's name of the code.
func (d Disconnect) Name() string {
	if d.Code == 0 {
		return "Normal disconnection"
	}
	return CodeName(Level5, d.Code)
}

// Disconnect returns the DISCONNECT with which a side has ended its stream. If both sides have sent one, it returns the broker's, because
// some clients respond to a DISCONNECT with their own.
func (f *Follower) Disconnect() Disconnect {
	switch {
	case f.ServerLeft():
		return Disconnect{Broker, f.server.code}
	case f.ClientLeft():
		return Disconnect{Client, f.client.code}
	}
	return Disconnect{}
}
