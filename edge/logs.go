package edge

import (
	"context"
	"fmt"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/syslog"
	"github.com/mqedge/mqedge/proxy/accesslog"
)

func (p *planner) useAccessLog() (err error) {
	c := p.g.config.AccessLog
	p.g.accessLog, err = component.Use(p.plan, component.Spec[*accesslog.Log]{
		Name: "access_log", Settings: c,
		Stateless: "the old process writes the lines that it has queued", // Why an upgrade passes nothing on.
		Open: func(*accesslog.Log) (*accesslog.Log, error) {
			format, err := accesslog.Compile(c.Format)
			if err != nil {
				return nil, fmt.Errorf("access_log.format: %w", err)
			}
			o := accesslog.Options{Format: format, Logger: p.log}
			if c.Syslog != nil {
				o.MaxLine = syslog.MaxText
				return accesslog.New(c.Syslog.Address, syslog.New(*syslogOptions(c.Syslog, "access")), o), nil
			}
			log, err := accesslog.Open(c.Path, o)
			if err != nil {
				return nil, fmt.Errorf("access_log.path: %w", err)
			}
			return log, nil
		},
		Run:    func(ctx context.Context, log *accesslog.Log) { log.Run(ctx) },
		Close:  (*accesslog.Log).Close,
		Linger: lingerBriefly[*accesslog.Log], // for connections that are just ending
	})
	return err
}

// syslogOptions returns nil for nil.
func syslogOptions(c *configs.Syslog, messageID string) *syslog.Options {
	if c == nil {
		return nil
	}
	o := &syslog.Options{Facility: c.Facility, Tag: c.Tag, MessageID: messageID, RFC3164: c.Format == "rfc3164"}
	o.Network, o.Address = c.Server()
	return o
}
