package edge

import (
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy"
)

// useAddresses sets who may connect to a listener, and to whom its limits do not apply. Files of addresses become components.
func (e *Edge) useAddresses(plan *component.Plan, at string, l *configs.Listener, s *proxy.Settings) error {
	u := &ruleUser{e: e, plan: plan, at: at}
	s.Allow = useList(u, "allow_file", l.Allow, l.AllowFile, allowList())
	s.Deny = useList(u, "deny_file", l.Deny, l.DenyFile, addressList())
	s.Unlimited = useList(u, "", l.Unlimited, "", addressList())
	return u.err
}
