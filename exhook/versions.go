package exhook

import (
	"log/slog"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Unless Hooks.CallAs is set, the version of the protocol is negotiated. A provider that answers a node's OnProviderLoaded with
// UNIMPLEMENTED gets it again in the compatible version. If it has that one, it is a substitute: it gets those of the node's calls that
// no provider of the node's own version can take. That is decided for each call, so there is no moment at which a pool switches.
//
// A substitute's hooks are kept under the node's version, and only the path of a call is converted. Each OnProviderLoaded negotiates
// again, so the result is neither saved nor handed over.

// alternative returns the version to try at a provider that lacks v, and false if there is none.
func (r *rules) alternative(v hook.Version) (hook.Version, bool) {
	other := v.Compatible()
	return other, r.callAs == 0 && other != v
}

// calledAs returns the version in which the provider gets the calls of version v.
func (p *provider) calledAs(v hook.Version) hook.Version {
	if p.substitutes[v] {
		return v.Compatible()
	}
	return v
}

// negotiate sends a provider a node's OnProviderLoaded in the offered version, and then in the alternative if it lacks the first.
func (l *loader) negotiate(p *provider, n *node, offered hook.Version) error {
	conn, wanted, callAs := p.conn, l.rules.loadedAs(n.version), l.rules.callAs
	return l.callIn(p, hook.Method{Version: offered, Hook: hook.ProviderLoaded}, n.request, func(r grpcrelay.Response) {
		if outdated := p.conn != conn || n.slot < 0 || callAs != l.rules.callAs; outdated {
			p.releaseUnload(n)
			return
		}
		if other, ok := l.rules.alternative(wanted); ok && offered == wanted && r.Code == codes.Unimplemented {
			err := l.negotiate(p, n, other)
			if err == nil {
				return
			}
			r.Code, r.Text = codes.Unavailable, err.Error()
		}
		p.releaseUnload(n)
		l.loadAnswered(p, n, offered, r)
	})
}

// agree records the version in which a provider has accepted an OnProviderLoaded of version v. Its hooks must be registered next.
func (l *loader) agree(p *provider, v, accepted hook.Version) {
	if p.calledAs(v) == accepted {
		return
	}
	p.substitutes[v], p.interests[v] = accepted != v, nil
	l.log.add(slog.LevelInfo, "negotiated the ExHook protocol version with a hook server",
		"endpoint", p.addr, "protocol", v.String(), "called_as", accepted.String())
}
