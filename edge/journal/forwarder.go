package journal

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/edge/syslog"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
)

// retryAfter is the pause after a line could not be sent.
const retryAfter = time.Second

// forwarder sends the log to a syslog server. It has its own queue, so that a server that is down does not hold up standard error.
type forwarder struct {
	server   atomic.Pointer[syslog.Writer] // Nil if syslog is off.
	queue    chan syslog.Message
	lost     atomic.Uint64
	lastSend problem.Latest
}

// setServer switches to another server, or turns syslog off if o is nil. Queued lines go to the new server.
func (f *forwarder) setServer(o *syslog.Options) {
	var next *syslog.Writer
	if o != nil {
		if current := f.server.Load(); current != nil && current.Options() == *o {
			return
		}
		next = syslog.New(*o)
	}
	if old := f.server.Swap(next); old != nil {
		old.Close()
	}
	f.lastSend.Set(nil)
}

// add never blocks.
func (f *forwarder) add(r slog.Record, line formatter) {
	if f.server.Load() == nil {
		return
	}
	text := line(syslog.MaxText)
	select {
	case f.queue <- syslog.Message{Time: r.Time, Level: r.Level, Text: text[:len(text)-1]}:
	default:
		f.lost.Add(1)
	}
}

// run sends lines until ctx ends, and then the remaining ones for at most flushTime.
func (f *forwarder) run(ctx context.Context, log *slog.Logger) {
	done := inBackground(func() {
		for ctx.Err() == nil || len(f.queue) > 0 {
			select {
			case m := <-f.queue:
				if !f.send(ctx, m, log) {
					return
				}
			case <-ctx.Done():
			}
		}
	})
	awaitFlush(ctx, done)
	f.setServer(nil) // interrupts a Send
	<-done
}

// send tries until m is sent or syslog is turned off. It returns false if it gives up because ctx has ended.
func (f *forwarder) send(ctx context.Context, m syslog.Message, log *slog.Logger) bool {
	var failed *syslog.Writer
	for server := f.server.Load(); server != nil; server = f.server.Load() {
		err := server.Send(m)
		if err == nil {
			f.lastSend.Set(nil)
			if failed != nil {
				log.Info("log.syslog: sending again", "lost_total", f.lost.Load())
			}
			break
		}
		if server != f.server.Load() {
			continue // a reload closed it
		}
		f.lastSend.Set(err)
		if server != failed {
			failed = server
			log.Warn("log.syslog: cannot send; lines wait, and are still written to stderr", "error", err)
		}
		if !beat.Sleep(ctx, retryAfter) {
			return false
		}
	}
	return true
}
