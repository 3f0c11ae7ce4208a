package livemove

import (
	"net/netip"
	"sync/atomic"
	"time"
	"unique"

	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// Packets is a parser that finds the MQTT packet boundaries in both directions. [mqtt.Follower] and [ws.Follower] implement it.
type Packets interface {
	relay.Follower
	AtClientBoundary() bool
}

// Follower watches a relayed connection, and keeps what mqedge needs to log the client in at another node without disconnecting it (a live
// move). It wraps the connection's [Packets] parser. To save memory, clients that can never move get no Follower.
type Follower struct {
	packets Packets
	session takeover.Session // It contains the password. It is not a pointer, because a separate allocation would take more memory.
	opening unique.Handle[Opening]

	subscribed atomic.Int64 // When the client's latest SUBSCRIBE began, in Unix nanoseconds, or 0.
}

// Opening is what an endpoint is sent before CONNECT: the PROXY header and the WebSocket request. Openings are interned to save memory. The
// client's address and certificate name would make each one unique, so they are left out, and a move takes them from the connection.
type Opening struct {
	Header    proxyheader.Header // without Source
	OwnName   bool               // Header's common name equals [Options].CommonName, which may be empty, and is left out.
	WebSocket ws.Request         // zero without WebSocket
}

// AppendProxyHeader implements [dial.Header].
func (o *Opening) AppendProxyHeader(dst []byte, version byte) ([]byte, error) {
	return o.Header.Append(dst, version)
}

// Saved is the state of a [Follower] in the handover of an upgrade, without its [Packets]. It contains the password.
type Saved struct {
	Session []byte
	Opening Opening

	Subscribed int64 // As in [Follower].
}

// Follow wraps packets in a [Follower], given the CONNECT and CONNACK packets of the client's login. commonName is the name in the
// client's certificate. If the client can never move, Follow returns packets itself, and the reason.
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

// Restore wraps packets in the saved [Follower]. If this version cannot read s, it returns packets itself.
func (s *Saved) Restore(packets Packets) Packets {
	f := &Follower{packets: packets, opening: unique.Make(s.Opening)}
	if !f.session.Restore(s.Session) {
		return packets
	}
	f.subscribed.Store(s.Subscribed)
	return f
}

// Unwrap removes the wrappers that [Rewriters.Around] and [Follow] have added to f. It returns the bare parser, and the removed [Follower]
// or nil.
func Unwrap(f relay.Follower) (relay.Follower, *Follower) {
	if r, ok := f.(*relay.Rewriting); ok {
		f = r.Follower
	}
	if live, ok := f.(*Follower); ok {
		return live.packets, live
	}
	return f, nil
}

// Save returns the state for an upgrade. It must not be called while the connection is being relayed.
func (f *Follower) Save() *Saved {
	return &Saved{Session: f.session.Save(), Opening: f.opening.Value(), Subscribed: f.subscribed.Load()}
}

// Obstacle returns what keeps the client from moving. It may be called concurrently.
func (f *Follower) Obstacle() takeover.Reason { return f.session.Obstacle() }

// Subscribed returns when the client has sent its latest SUBSCRIBE, or zero. It may be called concurrently.
func (f *Follower) Subscribed() time.Time {
	if at := f.subscribed.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

// noteSubscribe has to follow whatever passes the client's bytes to f.session. It reads the clock only after a SUBSCRIBE.
func (f *Follower) noteSubscribe() {
	if f.session.TakeSubscribed() {
		f.subscribed.Store(time.Now().UnixNano())
	}
}

// The methods of [Packets].

func (f *Follower) FromClient(p []byte) (messages int, ok bool) {
	if frames, ok := f.packets.(*ws.Follower); ok {
		messages, ok := frames.ObserveClient(p, sessionObserver{&f.session})
		f.noteSubscribe()
		return messages, ok
	}
	f.session.FromClient(p)
	f.noteSubscribe()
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

// QoS2Open reports whether a QoS 2 exchange is unfinished, or the packets can no longer be followed.
func (f *Follower) QoS2Open() bool { return f.packets.QoS2Open() }

// sessionObserver passes the payload of WebSocket frames to a session. It is a [ws.Observer].
type sessionObserver struct{ *takeover.Session }

func (o sessionObserver) FromClient(u ws.Unmasked) { o.Session.FromClient(u.Bytes()) }
