package livemove

import (
	"net/netip"
	"unique"

	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// Packets finds the boundaries of the MQTT packets in both directions. [mqtt.Follower] and [ws.Follower] implement it.
type Packets interface {
	relay.Follower
	AtClientBoundary() bool
}

// Follower is what a connection keeps so that its client can move live. It is the follower of the connection's pair, so other connections
// need no field for it.
type Follower struct {
	packets Packets
	session takeover.Session // It contains the password. As an object of its own it would take more memory than its size.
	opening unique.Handle[Opening]
}

// Opening is what an endpoint gets before CONNECT. A [Follower] leaves out what the connection knows anyway, so that most clients share one.
type Opening struct {
	Header    proxyheader.Header // without Source
	OwnName   bool               // the common name is missing from Header, and is that of the connection
	WebSocket ws.Request         // zero without WebSocket
}

// AppendProxyHeader implements [dial.Header].
func (o *Opening) AppendProxyHeader(dst []byte, version byte) []byte {
	return o.Header.Append(dst, version)
}

// Saved is a [Follower] in a handover, without its packets. It contains the password.
type Saved struct {
	Session []byte
	Opening Opening
}

// Follow returns the follower of a client whose endpoint has responded to connect with connack. If the client can never move, it returns
// packets and the reason.
func Follow(packets Packets, connect, connack []byte, o Opening, commonName string) (Packets, takeover.Reason) {
	f := &Follower{packets: packets}
	if obstacle := f.session.Init(connect, connack); obstacle != takeover.None {
		return packets, obstacle
	}
	o.Header.Source = netip.AddrPort{}
	if o.Header.TLS.CommonName == commonName {
		o.Header.TLS.CommonName = ""
		o.OwnName = true
	}
	f.opening = unique.Make(o)
	return f, takeover.None
}

// Restore returns the follower of an adopted connection. If this version cannot read s, the result is packets.
func (s *Saved) Restore(packets Packets) Packets {
	f := &Follower{packets: packets, opening: unique.Make(s.Opening)}
	if !f.session.Restore(s.Session) {
		return packets
	}
	return f
}

// Unwrap returns the packets of a [Follower] and the follower. It returns any other f with nil. It looks through [Rewriters.Around].
func Unwrap(f relay.Follower) (relay.Follower, *Follower) {
	if r, ok := f.(*relay.Rewriting); ok {
		f = r.Follower
	}
	if live, ok := f.(*Follower); ok {
		return live.packets, live
	}
	return f, nil
}

// Save must not be called while the pair is relayed.
func (f *Follower) Save() *Saved {
	return &Saved{Session: f.session.Save(), Opening: f.opening.Value()}
}

// Obstacle returns what keeps the client from moving. It may be called concurrently.
func (f *Follower) Obstacle() takeover.Reason { return f.session.Obstacle() }

// The methods of [Packets].

func (f *Follower) FromClient(p []byte) (messages int, ok bool) {
	if frames, ok := f.packets.(*ws.Follower); ok {
		return frames.ObserveClient(p, sessionObserver{&f.session})
	}
	f.session.FromClient(p)
	return f.packets.FromClient(p)
}

func (f *Follower) FromServer(p []byte) (messages int, ok bool) {
	if frames, ok := f.packets.(*ws.Follower); ok {
		return frames.ObserveServer(p, sessionObserver{&f.session})
	}
	f.session.FromServer(p)
	return f.packets.FromServer(p)
}

func (f *Follower) ClientSkippable() int {
	return min(f.packets.ClientSkippable(), f.session.ClientSkippable())
}

func (f *Follower) ServerSkippable() int {
	return min(f.packets.ServerSkippable(), f.session.ServerSkippable())
}

func (f *Follower) SkipClient(n int) {
	f.packets.SkipClient(n)
	f.session.SkipClient(n)
}

func (f *Follower) SkipServer(n int) {
	f.packets.SkipServer(n)
	f.session.SkipServer(n)
}

func (f *Follower) AtClientBoundary() bool { return f.packets.AtClientBoundary() }

func (f *Follower) AtServerBoundary() bool { return f.packets.AtServerBoundary() }

func (f *Follower) QoS2Open() bool { return f.packets.QoS2Open() }

// sessionObserver shows a session the packets in WebSocket frames. It is a [ws.Observer].
type sessionObserver struct{ *takeover.Session }

func (o sessionObserver) FromClient(u ws.Unmasked) { o.Session.FromClient(u.Bytes()) }
