package edge

import (
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy/web"
)

// useRequests adds what forwards HTTP requests to the endpoints, if a listener has any.
func (up *upstreamPlan) useRequests() (err error) {
	if !up.g.forHTTP[up.name] {
		return nil
	}
	up.requests, err = component.Use(up.plan, component.Spec[*web.Upstream]{
		Name:      up.component("requests"),
		Stateless: "the old process finishes its requests",
		Open:      func(*web.Upstream) (*web.Upstream, error) { return web.NewUpstream(up.pool), nil },
		Configure: func(u *web.Upstream) {
			u.Configure(web.UpstreamSettings{
				Dialer: up.dialer, AnswerTimeout: up.config.ResponseTimeout, Tries: up.config.Tries, HashKey: hashKey(up.config),
			})
		},
		InUse: whileConnected[*web.Upstream](up.pool),
		Close: (*web.Upstream).Close,
	})
	return err
}
