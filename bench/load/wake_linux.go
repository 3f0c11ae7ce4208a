package load

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"github.com/mqedge/mqedge/bench/mqtt"
)

// WakeOptions describe one connection of a Sleeper.
type WakeOptions struct {
	Options
	Resume bool `json:"resume"` // It offers the TLS session of the previous connection.
}

// WakeResult describes how a Sleeper logged in.
type WakeResult struct {
	Login   time.Duration `json:"login"` // This is the time from the dial to CONNACK.
	Resumed bool          `json:"resumed"`
}

// Sleeper is a TLS device that connects for each message. The zero value is ready for use.
type Sleeper struct {
	session tls.ClientSessionCache
}

// Wake connects and publishes FirstPublish bytes. Then it sends DISCONNECT and close_notify, and closes without waiting for an answer.
func (s *Sleeper) Wake(ctx context.Context, opts WakeOptions) (WakeResult, error) {
	config, err := opts.tls()
	if err != nil {
		return WakeResult{}, err
	}
	if s.session == nil || !opts.Resume {
		s.session = tls.NewLRUClientSessionCache(1)
	}
	config.ClientSessionCache = s.session
	began := time.Now()
	c, err := opts.dial(ctx, config)
	if err != nil {
		return WakeResult{}, err
	}
	if err := c.greet("bench-00000", Options{CleanSession: opts.CleanSession}); err != nil {
		return WakeResult{}, err
	}
	result := WakeResult{Login: time.Since(began), Resumed: c.resumed}
	if err = c.publish(opts.FirstPublish); err == nil {
		_, err = c.Write(mqtt.AppendDisconnect(nil))
	}
	return result, errors.Join(err, c.Close())
}
