package exhook

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// dialRequest asks Run for a connection.
type dialRequest struct {
	provider *provider
	lease    balancer.Lease
	rules    *rules // in force when it was made
}

// logLine is written by Run, because writing may block.
type logLine struct {
	level slog.Level
	text  string
	attrs []any
}

// unsavedState is to be written to the state file.
type unsavedState struct {
	file  string // "" ends the attempts to write a file that is no longer configured
	state hook.State
}

// Run keeps the endpoints connected and writes the state file and the log, until ctx ends. Then it closes the
// connections, and returns when all of its goroutines have ended.
func (u *Upstream) Run(ctx context.Context) {
	var working, writing sync.WaitGroup
	finished := make(chan struct{})
	writing.Go(func() { u.writeFiles(finished) })
	u.loadState()

	t := time.NewTicker(tickEvery)
	defer t.Stop()
	u.do(u.tick)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-t.C:
			u.do(u.tick)
		case d := <-u.dials:
			working.Go(func() { u.dial(ctx, d) })
		}
	}
	stopped := make(chan struct{})
	if u.do(func() {
		u.stop()
		close(stopped)
	}) {
		<-stopped
	}
	working.Wait()
	close(finished)
	writing.Wait()
}

// stop closes the connections and opens no more.
func (u *Upstream) stop() {
	u.stopping = true
	u.notifications.dropAll(u)
	for conn := range u.connections {
		conn.Close()
	}
	u.notifications.releaseAll() // after those in flight have ended
	for {
		select {
		case d := <-u.dials:
			d.lease.Done(balancer.Broken)
		default:
			u.saveState()
			u.publish(time.Now())
			return
		}
	}
}

// dial opens a connection and hands it to the loop.
func (u *Upstream) dial(ctx context.Context, d dialRequest) {
	began := time.Now()
	nc, err := d.rules.Dial(ctx, d.provider.addr)
	took := time.Since(began)
	if err == nil {
		changed := func(conn *grpcrelay.Provider) { u.connectionChanged(d.provider, conn) }
		o := grpcrelay.ProviderOptions{TLS: d.rules.TLS, Authority: d.rules.Authority(d.provider.addr), Changed: changed}
		err = u.loop.AddProvider(nc, o, func(conn *grpcrelay.Provider) { u.connectionOpened(d, conn, took) })
	}
	if err != nil {
		u.do(func() { u.dialFailed(d, err) })
	}
}

// loadState uses the state of the previous process, or else the state file.
func (u *Upstream) loadState() {
	if data := u.inherited; data != nil {
		u.inherited = nil
		if state, err := hook.ParseState(data); err == nil {
			u.do(func() { u.applyState(state) })
			return
		}
	}
	asked := make(chan string, 1)
	if !u.do(func() { asked <- u.rules.stateFile }) {
		return
	}
	file := <-asked
	if file == "" {
		return
	}
	state, err := hook.LoadState(file)
	if err != nil {
		u.log.Warn(err.Error(), "upstream", u.name)
	}
	u.do(func() { u.applyState(state) })
}

// Deliver waits until no acknowledged notification waits for a provider; some may still be in flight. Calls are served
// meanwhile. It returns ctx's error if that ends earlier.
func (u *Upstream) Deliver(ctx context.Context) error {
	if u.await(ctx, func() bool { return u.notifications.first == nil && len(u.notifications.paused) == 0 }) {
		return nil
	}
	return ctx.Err()
}

// Problem returns why the state file cannot be written, or nil.
func (u *Upstream) Problem() error {
	return u.stateSaved.Err("upstreams." + u.name + ".exhook.state_file cannot be written, so a restart will forget the hooks and the EMQX nodes")
}

// writeFiles writes the log and the state file, which may block.
func (u *Upstream) writeFiles(finished <-chan struct{}) {
	const pause = time.Second // between writes of the state file
	var wait <-chan time.Time
	failed := ""
	write := func() {
		s := u.unsavedState.Swap(nil)
		if s == nil {
			return
		}
		wait = time.After(pause)
		var err error
		if s.file != "" {
			err = s.state.Save(s.file)
		}
		text := ""
		if u.stateSaved.Set(err) != nil {
			u.unsavedState.CompareAndSwap(nil, s) // The state may not change again for months, so try again after the pause.
			if text = err.Error(); text != failed {
				u.log.Error(text, "upstream", u.name)
			}
		}
		failed = text
	}
	for {
		select {
		case n := <-u.logLines:
			u.writeLogLine(n)
		case <-u.save:
			if wait == nil {
				write()
			}
		case <-wait:
			wait = nil
			write()
		case <-finished:
			write()
			for {
				select {
				case n := <-u.logLines:
					u.writeLogLine(n)
				default:
					return
				}
			}
		}
	}
}

func (u *Upstream) writeLogLine(n logLine) {
	u.log.Log(context.Background(), n.level, n.text, append(n.attrs, "upstream", u.name)...)
	if lost := u.droppedLines.Swap(0); lost > 0 {
		u.log.Warn(fmt.Sprintf("%d log lines were dropped", lost), "upstream", u.name)
	}
}

// logEvent queues a log line. Use it for rare events only.
func (u *Upstream) logEvent(level slog.Level, text string, attrs ...any) {
	select {
	case u.logLines <- logLine{level, text, attrs}:
	default:
		u.droppedLines.Add(1)
	}
}
