package exhook

import (
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// refuse answers a hook call from EMQX whose request exceeds a size or memory limit; see [grpcrelay.Call.Refused]. Only the beginning of
// the request was kept, so it cannot be forwarded. EMQX gets the fallback response that Hooks.OnFailure configures. A hook that mqedge
// always acknowledges itself (Hooks.EarlyAck) is acknowledged and dropped instead. refuse logs at most one warning a minute.
func (d *dispatcher) refuse(c *call) {
	c.hook, c.class = c.method.Hook, limitClassOf(c.method.Hook)
	c.truncatedRequest = hook.RepairTruncated(c.rpc.Message())
	fields, _ := hook.Scan(c.method, c.truncatedRequest)
	c.node = d.nodes.find(c.method.Version, fields.Node)
	reason := c.rpc.Refused()
	if now := time.Now(); now.Sub(d.refusalLoggedAt) >= time.Minute {
		d.refusalLoggedAt = now
		d.log.add(slog.LevelWarn, "a call exceeds a limit and is not forwarded to a hook server",
			"method", c.rpc.Method(), "reason", reason, "max_message_size", d.rules.maxMessage)
	}
	if d.rules.earlyAck[c.hook] {
		d.stats.notificationsDropped[c.hook].Add(1)
		c.rpc.Reply([]byte(hook.EmptySuccess))
		return
	}
	d.failOrFallBack(c, codes.ResourceExhausted, reason)
}
