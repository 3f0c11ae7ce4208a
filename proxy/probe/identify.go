package probe

import (
	"context"
	"errors"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Identity is what an endpoint has shown about its protocol.
type Identity int

const (
	Unidentified Identity = iota // It has sent nothing.
	Broker                       // It has sent a CONNACK.
	OtherServer                  // It has sent something else.
)

// Identify finds out whether an endpoint is a broker. It asks the question emptyID311, which is no login for most brokers. The context must
// have a deadline.
//
// The error says why clients would not reach a broker there. With a [*ProxyMismatch], the identity is that with the opposite header. If the
// gate allows no CONNECT, an endpoint that waits for one is unidentified without an error.
func (m MQTT) Identify(ctx context.Context, addr string) (Identity, error) {
	m.question, m.SkipPing = emptyID311, true
	o := opening{m.Dialer, addr, beginsMQTT}
	a := m.try(ctx, addr, mqtt.Level311)
	switch {
	case a.isFromBroker():
		return Broker, nil
	case errors.Is(a.err, ErrSpared):
		return Unidentified, explain(ctx, o, nil, func(other dial.Dialer) bool {
			return !opening{other, addr, beginsMQTT}.rejected(ctx)
		})
	}
	err := explain(ctx, o, beforeResponse(a.err), func(other dial.Dialer) bool {
		m.Dialer = other
		return m.try(ctx, addr, mqtt.Level311).isFromBroker()
	})
	if _, mismatch := errors.AsType[*ProxyMismatch](err); mismatch {
		return Broker, err
	}
	if isSilent := isDial(a.err) || isClosed(a.err) || dial.IsTimeout(a.err); isSilent {
		return Unidentified, result(ctx, err)
	}
	return OtherServer, err
}

// isFromBroker reports whether the endpoint has understood CONNECT, and has responded with a CONNACK.
func (a attempt) isFromBroker() bool { return a.parsed && a.answer.level != 0 }
