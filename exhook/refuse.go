package exhook

import (
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// refuse responds to a call over a limit. It is logged once a minute.
func (d *dispatcher) refuse(c *call) {
	c.hook, c.class = c.method.Hook, classOf(c.method.Hook)
	c.truncated = hook.RepairTruncated(c.rpc.Message())
	fields, _ := hook.Scan(c.method, c.truncated)
	c.node = d.nodes.find(c.method.Version, fields.Node)
	why := c.rpc.Refused()
	if now := time.Now(); now.Sub(d.refusalLogged) >= time.Minute {
		d.refusalLogged = now
		d.log.add(slog.LevelWarn, "a call exceeds a limit and is not forwarded to a hook server",
			"method", c.rpc.Method(), "reason", why, "max_message_size", d.rules.maxMessage)
	}
	if d.rules.early[c.hook] {
		d.stats.earlyDropped[c.hook].Add(1)
		c.rpc.Reply([]byte(hook.EmptySuccess))
		return
	}
	d.fail(c, codes.ResourceExhausted, why)
}
